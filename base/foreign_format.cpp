#include "base/foreign_format.hpp"

#include <algorithm>

namespace troupe::base {

namespace {

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view spaces = " \t\r\n";
  const auto first = text.find_first_not_of(spaces);
  if (first == text.npos)
    return {};
  return text.substr(first, text.find_last_not_of(spaces) - first + 1);
}

std::string_view line_of(std::string_view text, std::size_t number) {
  for (; number > 1 && !text.empty(); --number) {
    const auto end = text.find('\n');
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
  }
  return trimmed(text.substr(0, text.find('\n')));
}

bool is_word(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || c == '_';
  });
}

constexpr std::string_view to_toml =
  "; this file must be TOML, where a setting is key = value, a string is in "
  "quotes and a section is [name]";

std::string is(std::string_view what) {
  return std::string{what} + std::string{to_toml};
}

} // namespace

std::string foreign_format(std::string_view text, std::size_t line) {
  const auto start = trimmed(text);
  // DER begins with a sequence of a length that takes bytes of its own.
  if (start.starts_with("0\x82") || start.starts_with("0\x83")
      || start.find('\0') != start.npos)
    return is(
      "this is binary data, such as a certificate or an archive, and not text");
  if (start.starts_with("-----BEGIN"))
    return is("this is a certificate or key in PEM form");
  if (start.starts_with("{allow") || start.starts_with("{deny"))
    return is("this has the syntax of EMQX's acl.conf");
  if (start.starts_with('{'))
    return is("this is JSON");
  const auto wrong = line_of(text, line);
  const auto equals = wrong.find('=');
  if (equals == wrong.npos) {
    if (wrong.ends_with('{') || wrong == "}")
      return is("this is HOCON, the syntax of emqx.conf");
    if (wrong.ends_with(':') || wrong.find(": ") != wrong.npos)
      return is("this looks like YAML");
    if (is_word(wrong.substr(0, wrong.find(' '))))
      return is("this has the syntax of Mosquitto's files (a word, a space and "
                "a value)");
    return {};
  }
  const auto value = trimmed(wrong.substr(equals + 1));
  const bool is_text = value.find_first_not_of("0123456789+-_") != value.npos
                       && value != "true" && value != "false"
                       && value.find_first_of("\"'[{") == value.npos;
  if (is_text) // The line is not repeated, because it may hold a password.
    return "a value other than a number, true or false must be in quotes, as "
           "in key = \"text\"";
  return {};
}

} // namespace troupe::base
