#pragma once
// The one UTF-8 validator.

#include <cstddef>
#include <string_view>

namespace troupe::base {

/// Whether the bytes are well-formed UTF-8, which U+0000 is.
bool is_utf8(std::string_view text) noexcept;

/// The bytes of the character that `text` begins with; 0 if it is ill-formed.
std::size_t utf8_character_size(std::string_view text) noexcept;

} // namespace troupe::base
