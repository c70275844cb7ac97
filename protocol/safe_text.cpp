#include "protocol/safe_text.hpp"

#include "base/secrets.hpp"
#include "base/utf8.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

namespace troupe::protocol {

namespace {

struct character {
  std::uint32_t code;
  std::size_t size; ///< in bytes; 0: what is there is no UTF-8
};

/// The character at the front of `text`, which is not empty.
character first_of(std::string_view text) {
  const auto byte = [&](std::size_t i) {
    return static_cast<std::uint32_t>(static_cast<unsigned char>(text[i]));
  };
  const auto first = byte(0);
  if (first < 0x80)
    return {first, 1};
  const auto size = base::utf8_character_size(text);
  if (size == 0)
    return {first, 0};
  auto code = first & (0x7FU >> size);
  for (std::size_t i = 1; i < size; ++i)
    code = code << 6U | (byte(i) & 0x3FU);
  return {code, size};
}

struct span_of_codes {
  std::uint32_t first, last;
};

/// Beside control characters; in order.
constexpr std::array<span_of_codes, 9> unseen{{
  {0x00AD, 0x00AD},   // soft hyphen
  {0x061C, 0x061C},   // Arabic letter mark
  {0x180E, 0x180E},   // Mongolian vowel separator
  {0x200B, 0x200B},   // zero width space
  {0x200E, 0x200F},   // left-to-right and right-to-left mark
  {0x2028, 0x202E},   // line and paragraph separator, embeddings, overrides
  {0x2060, 0x206F},   // word joiner, isolates
  {0xFEFF, 0xFEFF},   // byte order mark
  {0xE0000, 0xE007F}, // tags
}};

bool is_safe(std::uint32_t code) {
  if (code < 0xA0)
    return code >= 0x20 && code < 0x7F;
  return std::none_of(unseen.begin(), unseen.end(), [&](const auto& x) {
    return x.first <= code && code <= x.last;
  });
}

void add_json_escape(std::string& to, std::uint32_t code) {
  const auto unit = [&](std::uint32_t x) {
    to += "\\u";
    base::append_hex(to, x, 4);
  };
  if (code < 0x10000)
    return unit(code);
  unit(0xD800 + ((code - 0x10000) >> 10U)); // a surrogate pair
  unit(0xDC00 + ((code - 0x10000) & 0x3FFU));
}

/// Copies what is safe in `text` and gives the rest to `escape(to, code,
/// valid)`.
template <class Escape>
void copy_safe(std::string& to, std::string_view text, Escape&& escape) {
  while (!text.empty()) {
    const auto [code, size] = first_of(text);
    if (size != 0 && is_safe(code))
      to += text.substr(0, size);
    else
      escape(to, code, size != 0);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
}

} // namespace

std::string printable(std::string_view text) {
  std::string made;
  copy_safe(made, text, [](std::string& to, std::uint32_t code, bool) {
    const unsigned digits = code < 0x100 ? 2 : code < 0x10000 ? 4 : 8;
    to += digits == 2 ? "\\x" : digits == 4 ? "\\u" : "\\U";
    base::append_hex(to, code, digits);
  });
  return made;
}

std::string json_string(std::string_view text) {
  std::string made = "\"";
  const auto escape = [](std::string& to, std::uint32_t code, bool) {
    add_json_escape(to, code);
  };
  while (!text.empty()) {
    const auto end = std::min(text.find_first_of("\"\\"), text.size());
    copy_safe(made, text.substr(0, end), escape);
    if (end < text.size()) {
      made += '\\';
      made += text[end];
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return made += '"';
}

std::string printable_json(std::string_view json) {
  std::string made;
  made.reserve(json.size());
  copy_safe(made, json, [](std::string& to, std::uint32_t code, bool) {
    // Outside of strings JSON has none of them but these.
    if (code == '\n' || code == '\t' || code == '\r')
      to += static_cast<char>(code);
    else
      add_json_escape(to, code);
  });
  return made;
}

std::string one_word(std::string_view text) {
  return text.empty() || text.find_first_of(" =\"\\") != std::string_view::npos
           ? json_string(text)
           : printable(text);
}

std::string shortened(std::string_view text, std::size_t longest) {
  if (text.size() <= longest)
    return std::string{text};
  auto end = longest; // between characters
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U)
    --end;
  return std::string{text.substr(0, end)} + "...";
}

bool has_disallowed_code_point(std::string_view text) noexcept {
  for (std::size_t at = 0; at < text.size();) {
    const auto lead = static_cast<unsigned char>(text[at++]);
    const int size = std::countl_one(lead);
    std::uint32_t code = lead & (0x7fU >> size);
    for (int i = 1; i < size && at < text.size(); ++i)
      code = code << 6 | (text[at++] & 0x3fU);
    if (code < 0x20 || (code >= 0x7f && code <= 0x9f)
        || (code >= 0xfdd0 && code <= 0xfdef) || (code & 0xfffe) == 0xfffe)
      return true;
  }
  return false;
}

} // namespace troupe::protocol
