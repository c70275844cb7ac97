#include "net/drivers/ldap_text.hpp"

namespace troupe::net::drivers {
namespace {

/// Writes the bytes of `special`, and all but printable ASCII, as `\XX`.
std::string hex_escaped(std::string_view text, std::string_view special) {
  std::string escaped;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && byte < 0x7f
        && special.find(c) == std::string_view::npos) {
      escaped += c;
      continue;
    }
    escaped += '\\';
    escaped += "0123456789abcdef"[byte >> 4];
    escaped += "0123456789abcdef"[byte & 15];
  }
  return escaped;
}

} // namespace

std::string escape_dn_value(std::string_view text) {
  return hex_escaped(text, "\"#+,;<=>\\");
}

// The signs after the first four are special only where an attribute's name
// stands. Escaped, they make such a filter invalid instead of changing it.
std::string escape_filter_value(std::string_view text) {
  return hex_escaped(text, "()*\\!&|=<>~:");
}

} // namespace troupe::net::drivers
