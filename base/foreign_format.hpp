#pragma once
// Files of other programs and formats where a TOML file is meant.

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::base {

/// Looks at a text that a TOML parser has refused.
/// @param line  that the parser refused, from 1.
/// @returns what the text seems to be and what to write instead; empty: it
///          seems to be TOML with a mistake.
std::string foreign_format(std::string_view text, std::size_t line);

} // namespace troupe::base
