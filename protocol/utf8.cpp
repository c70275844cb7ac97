#include "protocol/utf8.hpp"

#include "base/secrets.hpp"
#include "base/utf8.hpp"
#include "protocol/topic.hpp"

#include <cstring>

namespace troupe::protocol {

namespace {

using detail::text_kind;

constexpr std::uint64_t every_byte(std::uint8_t x) noexcept {
  return 0x0101010101010101U * x;
}

/// Whether one of the eight bytes asks for a closer look: not ASCII, zero or,
/// if `Wildcards`, one of `+` (0x2B) and `#` (0x23).
template <bool Wildcards>
bool is_special(std::uint64_t word) noexcept {
  // Of an ASCII byte only zero has its top bit set once 1 is taken away. A
  // byte that is not ASCII may borrow from its neighbour, but is found anyway.
  auto found = word | (word - every_byte(1));
  if constexpr (Wildcards) {
    // `+` and `#` differ in bit 3 alone: both become zero here.
    const auto folded = (word | every_byte(0x08)) ^ every_byte(0x2B);
    found |= folded - every_byte(1);
  }
  return (found & every_byte(0x80)) != 0;
}

template <class Word>
std::uint64_t load(const char* at) noexcept {
  Word word = 0;
  std::memcpy(&word, at, sizeof word);
  return word;
}

/// Whether the whole text is ASCII without anything special in it.
template <bool Wildcards>
bool is_ordinary(std::string_view text) noexcept {
  const auto* at = text.data();
  const auto size = text.size();
  if (size >= 8) {
    const auto* const last = at + size - 8; // overlaps the word before it
    for (; at < last; at += 8)
      if (is_special<Wildcards>(load<std::uint64_t>(at)))
        return false;
    return !is_special<Wildcards>(load<std::uint64_t>(last));
  }
  if (size >= 4) {
    const auto word =
      load<std::uint32_t>(at) | load<std::uint32_t>(at + size - 4) << 32;
    return !is_special<Wildcards>(word);
  }
  auto word = every_byte('a');
  for (std::size_t i = 0; i != size; ++i)
    word = word << 8 | static_cast<std::uint8_t>(at[i]);
  return !is_special<Wildcards>(word);
}

text_kind scan_slowly(std::string_view text) noexcept {
  const auto* at = text.data();
  auto left = text.size();
  auto found = text_kind::plain;
  while (left != 0) {
    const auto size = *at == 0 ? 0 : base::utf8_character_size({at, left});
    if (size == 0)
      return text_kind::ill_formed;
    if (*at == '+' || *at == '#')
      found = text_kind::with_wildcard;
    at += size;
    left -= size;
  }
  return found;
}

} // namespace

namespace detail {

text_kind scan_topic(std::string_view text) noexcept {
  if (is_ordinary<true>(text)) [[likely]]
    return text_kind::plain;
  return scan_slowly(text);
}

std::size_t character_count(std::string_view text) noexcept {
  std::size_t count = 0;
  for (const auto c : text)
    count += (static_cast<std::uint8_t>(c) & 0xC0) != 0x80 ? 1 : 0;
  return count;
}

std::string escape_invalid_bytes(std::string_view text) {
  std::string escaped;
  while (!text.empty()) {
    const auto size =
      text[0] == '%' || text[0] == '\0' ? 0 : base::utf8_character_size(text);
    if (size == 0)
      escaped += '%' + base::to_hex(text.substr(0, 1), base::hex_case::upper);
    escaped.append(text.substr(0, size));
    text.remove_prefix(size == 0 ? 1 : size);
  }
  return escaped;
}

} // namespace detail

bool is_valid_utf8(std::string_view text) noexcept {
  return is_ordinary<false>(text) || scan_slowly(text) != text_kind::ill_formed;
}

} // namespace troupe::protocol
