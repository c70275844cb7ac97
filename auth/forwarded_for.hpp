#pragma once
// Finds a client's address behind HTTP proxies.

#include "auth/address.hpp"

#include <span>
#include <string_view>

namespace troupe::auth {

bool is_trusted_proxy(const address& peer,
                      std::span<const network> trusted_proxies) noexcept;

struct forwarded_client {
  address client;
  /// False if a trusted proxy has named no address. `client` is that proxy.
  bool is_known = true;
};

/// Reads a header like X-Forwarded-For from its end, up to the first address
/// that is not a trusted proxy. The entries before that one were written by the
/// client, and are ignored.
/// @param peer  the other end of the connection
forwarded_client follow_proxies(address peer, std::string_view header,
                                std::span<const network> trusted_proxies);

} // namespace troupe::auth
