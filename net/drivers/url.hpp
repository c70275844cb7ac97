#pragma once
// Addresses of web services, and paths into which strangers' text goes.

#include "net/drivers/endpoint.hpp"

namespace troupe::net::drivers {

struct url {
  bool https = false;
  endpoint server{};
  std::string path{};  ///< empty, or begins with `/`
  std::string query{}; ///< without `?`
};

/// @param name  of the setting, for messages.
/// @param bare_port  not 0: `HOST[:PORT]` will do, and this is its default.
/// @throws bad_setting
url parse_url(std::string_view text, const std::string& name,
              std::uint16_t bare_port = 0);

/// With all but the unreserved characters of RFC 3986 and `kept` as `%XX`.
std::string percent_encoded(std::string_view text, std::string_view kept = {});

/// Whether the path of a request target has a segment `.` or `..`, also one
/// that appears only when the server decodes it.
bool has_dot_segment(std::string_view target);

} // namespace troupe::net::drivers
