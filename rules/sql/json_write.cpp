#include "base/secrets.hpp"
#include "rules/sql/json.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <unistr.h>

namespace troupe::rules::sql {

namespace {

void append_escape(std::string& out, char byte) {
  constexpr std::string_view named = "\"\\\b\f\n\r\t";
  constexpr std::string_view names = "\"\\bfnrt";
  if (const auto at = named.find(byte); at != std::string_view::npos)
    out += {'\\', names[at]};
  else
    base::append_hex(out.append("\\u"), static_cast<unsigned char>(byte), 4);
}

/// Of text that starts beyond ASCII. @returns how many bytes it took.
std::size_t append_character(std::string& out, std::string_view text) {
  const int size =
    u8_mblen(reinterpret_cast<const std::uint8_t*>(text.data()), text.size());
  out += size > 0 ? text.substr(0, size) : "\uFFFD";
  return std::max(size, 1);
}

void append_string(std::string& out, std::string_view text) {
  out += '"';
  std::size_t written = 0;
  for (std::size_t at = 0; at < text.size();) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte >= ' ' && byte < 0x80 && byte != '"' && byte != '\\') {
      ++at;
      continue;
    }
    out += text.substr(written, at - written);
    if (byte < 0x80)
      append_escape(out, text[at++]);
    else
      at += append_character(out, text.substr(at));
    written = at;
  }
  out += text.substr(written);
  out += '"';
}

void append_integer(std::string& out, std::int64_t x) {
  char digits[20];
  out.append(digits, std::to_chars(digits, std::end(digits), x).ptr);
}

/// The fewest digits that read back as `x`, and never as an integer.
void append_floating(std::string& out, double x) {
  if (!std::isfinite(x)) {
    out += "null";
    return;
  }
  const bool fixed = x == 0 || (std::abs(x) >= 1e-6 && std::abs(x) < 1e17);
  const auto format =
    fixed ? std::chars_format::fixed : std::chars_format::scientific;
  char digits[32];
  out.append(digits, std::to_chars(digits, std::end(digits), x, format).ptr);
  if (fixed && x == std::trunc(x))
    out += ".0";
}

void append_array(std::string& out, std::span<const value> items) {
  out += '[';
  for (const auto& item : items) {
    if (&item != items.data())
      out += ',';
    append_json(out, item);
  }
  out += ']';
}

void append_map(std::string& out, std::span<const member> members) {
  out += '{';
  for (const auto& each : members) {
    if (&each != members.data())
      out += ',';
    append_string(out, each.key);
    out += ':';
    append_json(out, each.value);
  }
  out += '}';
}

} // namespace

void append_json(std::string& out, value x) {
  switch (x.kind()) {
  case value_kind::undefined:
    return append_string(out, "undefined");
  case value_kind::null:
    out += "null";
    return;
  case value_kind::boolean:
    out += x.as_boolean() ? "true" : "false";
    return;
  case value_kind::integer:
    return append_integer(out, x.as_integer());
  case value_kind::floating:
  case value_kind::big_integer:
    if (!x.is_long_number())
      return append_floating(out, x.as_floating());
    out += x.as_text();
    return;
  case value_kind::text:
    return append_string(out, x.as_text());
  case value_kind::array:
    return append_array(out, x.as_array());
  case value_kind::map:
    return append_map(out, x.as_map());
  }
}

void append_text(std::string& out, value x) {
  if (x.is_text())
    out += x.as_text();
  else if (x.is_undefined())
    out += "undefined";
  else
    append_json(out, x);
}

std::string to_json(value x) {
  std::string out;
  append_json(out, x);
  return out;
}

std::string to_text(value x) {
  std::string out;
  append_text(out, x);
  return out;
}

} // namespace troupe::rules::sql
