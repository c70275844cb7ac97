#pragma once
// The UTF-8 validator.

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::base {

/// Whether the bytes are well-formed UTF-8, which U+0000 is.
bool is_utf8(std::string_view text) noexcept;

/// The bytes of the character that begins `text`, which is not empty; 0 if it
/// is ill-formed (Unicode, table 3-7). It is inline and by hand, because a call
/// of simdjson or libunistring takes longer than a short topic does here.
inline std::size_t utf8_character_size(std::string_view text) noexcept {
  const auto* const at = reinterpret_cast<const std::uint8_t*>(text.data());
  const auto first = at[0];
  if (first < 0x80)
    return 1;
  const auto follows = [&](std::size_t i, std::uint8_t low = 0x80,
                           std::uint8_t high = 0xBF) {
    return i < text.size() && at[i] >= low && at[i] <= high;
  };
  if (first >= 0xC2 && first <= 0xDF)
    return follows(1) ? 2 : 0;
  if (first >= 0xE0 && first <= 0xEF) {
    const std::uint8_t low = first == 0xE0 ? 0xA0 : 0x80;  // else overlong
    const std::uint8_t high = first == 0xED ? 0x9F : 0xBF; // else a surrogate
    return follows(1, low, high) && follows(2) ? 3 : 0;
  }
  if (first >= 0xF0 && first <= 0xF4) {
    const std::uint8_t low = first == 0xF0 ? 0x90 : 0x80;  // else overlong
    const std::uint8_t high = first == 0xF4 ? 0x8F : 0xBF; // else > U+10FFFF
    return follows(1, low, high) && follows(2) && follows(3) ? 4 : 0;
  }
  return 0;
}

} // namespace troupe::base
