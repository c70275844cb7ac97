#include "net/drivers/ldap_text.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "net/drivers/settings.hpp"

#include <charconv>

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
    base::append_hex(escaped, byte, 2);
  }
  return escaped;
}

/// Takes what follows a backslash off the front of `rest`.
char take_escaped(std::string_view& rest) {
  unsigned char byte = 0;
  const auto digits = rest.substr(0, 2);
  if (std::from_chars(digits.begin(), digits.end(), byte, 16).ptr
        - digits.begin()
      == 2) {
    rest.remove_prefix(2);
    return static_cast<char>(byte);
  }
  const char c = rest.front();
  rest.remove_prefix(1);
  return c;
}

/// Takes a type or a value off the front of `rest`, up to one of `ends` that is
/// neither escaped nor quoted. @returns it in normal form.
std::string take_dn_text(std::string_view& rest, std::string_view ends) {
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(' ')));
  bool in_quotes = rest.starts_with('"');
  rest.remove_prefix(in_quotes ? 1 : 0);
  std::string text;
  std::size_t significant = 0;
  while (!rest.empty() && (in_quotes || ends.find(rest.front()) == ends.npos)) {
    const char c = rest.front();
    rest.remove_prefix(1);
    if (c == '"' && std::exchange(in_quotes, false))
      continue;
    text += c == '\\' && !rest.empty() ? take_escaped(rest) : c;
    if (c != ' ' || in_quotes)
      significant = text.size();
  }
  text.resize(significant);
  return escape_dn_value(base::lower_case(text));
}

/// Takes the separator off the front of `rest`, if it is there.
bool take_separator(std::string_view& rest, char separator) {
  const bool found = rest.starts_with(separator);
  rest.remove_prefix(found ? 1 : 0);
  return found;
}

} // namespace

std::string normal_dn(std::string_view dn) {
  std::string normal;
  do {
    std::vector<std::string> parts;
    do {
      auto& part = parts.emplace_back(take_dn_text(dn, "=+,"));
      if (take_separator(dn, '='))
        part += '=' + take_dn_text(dn, "+,");
    } while (take_separator(dn, '+'));
    std::sort(parts.begin(), parts.end());
    for (const auto& part : parts)
      normal += part + '+';
    normal.back() = ',';
  } while (take_separator(dn, ','));
  normal.pop_back();
  return normal;
}

std::string escape_dn_value(std::string_view text) {
  return hex_escaped(text, "\"#+,;<=>\\");
}

// The signs after the first four are special only where an attribute's name
// stands. Escaped, they make such a filter invalid instead of changing it.
std::string escape_filter_value(std::string_view text) {
  return hex_escaped(text, "()*\\!&|=<>~:");
}

} // namespace troupe::net::drivers
