#pragma once
// The subjects of certificates as other brokers write them, so that the
// accounts and ACL rules of those names keep applying.

#include <string>
#include <string_view>

namespace troupe::auth {

// Both take the form of RFC 2253 in UTF-8, as in `net::peer_certificate`.

/// Writes each byte beyond ASCII as `\XX`.
std::string mosquitto_subject(std::string_view subject);
/// Also escapes `~`, and writes attributes such as `EMAILADDRESS` in capitals.
std::string emqx_subject(std::string_view subject);

} // namespace troupe::auth
