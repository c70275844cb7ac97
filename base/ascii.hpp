#pragma once
// Case and blanks of ASCII. Other bytes stay as they are, in any locale.

#include <string>
#include <string_view>

namespace troupe::base {

std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);
bool equal_ignoring_case(std::string_view a, std::string_view b) noexcept;
bool contains_ignoring_case(std::string_view text,
                            std::string_view part) noexcept;

/// Removes the characters of `blanks` from both ends.
std::string_view trimmed(std::string_view text,
                         std::string_view blanks = " \t") noexcept;

} // namespace troupe::base
