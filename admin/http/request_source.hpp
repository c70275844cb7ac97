#pragma once
// Where an HTTP request really comes from: which client, and which web page.

#include "admin/http/http_message.hpp"
#include "auth/address.hpp"

#include <span>
#include <string>

namespace troupe::admin {

/// The address of the client. For a request from a trusted proxy this is the
/// last address in X-Forwarded-For that is not a trusted proxy itself. The
/// addresses before that one were written by the client, and are ignored.
std::string client_address(const http_request& request,
                           std::span<const auth::network> trusted_proxies);

enum class page_origin : std::uint8_t {
  own, ///< or no browser sent the request
  /// The browser says with Sec-Fetch-Site that another site caused the request.
  foreign,
  /// Origin differs from Host. Browsers send no Sec-Fetch-Site over plain HTTP,
  /// so this is another site, or a proxy has replaced Host.
  other_host,
};
/// @param allowed_origins  these count as `own`
page_origin origin_of(const http_request& request,
                      std::span<const std::string> allowed_origins);

} // namespace troupe::admin
