#pragma once
// Where another system listens.

#include "net/drivers/waiting.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::net::drivers {

struct endpoint {
  std::string host; ///< a name or an address, without brackets
  std::uint16_t port = 0;

  /// `host:port`, `[::1]:port`
  std::string text() const;
  bool operator==(const endpoint&) const = default;
};

/// Reads `host`, `host:port` or `[::1]:port`.
/// @param name  of the setting, for the message.
/// @throws bad_setting
endpoint parse_endpoint(std::string_view text, std::uint16_t default_port,
                        std::string_view name);

/// Whether `host` is an address of IPv4 or IPv6, and no name.
bool is_address(const std::string& host);

/// The addresses of `host`, as text; at least one.
/// @throws failure  `unavailable`
std::vector<std::string> resolve(const std::string& host,
                                 const patience& limit);

/// A connected TCP socket that does not block; the caller closes it.
/// @throws failure  `unavailable`
int connect_socket(const endpoint& to, const patience& limit);

} // namespace troupe::net::drivers
