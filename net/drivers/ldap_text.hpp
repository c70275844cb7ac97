#pragma once
// Escaping that keeps a user's text a value within LDAP's syntax.

#include <string>
#include <string_view>

namespace troupe::net::drivers {

/// `text` as the value of an attribute in a distinguished name (RFC 4514, 2.4).
std::string escape_dn_value(std::string_view text);

/// One spelling for all spellings of a distinguished name. They differ in the
/// case of ASCII letters, in spaces around separators, in quotes and escapes
/// (`\,` and `\2C`), and in the order of the parts that `+` joins.
std::string normal_dn(std::string_view dn);

/// `text` as an assertion value in a search filter (RFC 4515, 3).
std::string escape_filter_value(std::string_view text);

} // namespace troupe::net::drivers
