// Values from JSON, and as JSON or plain text.
#pragma once

#include "rules/sql/value.hpp"

#include <optional>
#include <string>

namespace troupe::rules::sql {

/// How deep arrays and maps may be nested, in JSON and in outputs.
inline constexpr std::size_t depth_max = 128;

/// @returns a value that borrows from `memory` alone; std::nullopt if `text` is
///          no JSON, is nested too deeply or has a number beyond 1.8e308.
/// @throws arena_full
std::optional<value> parse_json(std::string_view text, arena& memory);

/// Always valid JSON in UTF-8: other bytes become U+FFFD. What is undefined is
/// the text "undefined", as in EMQX.
void append_json(std::string& out, value x);

/// A text as it is, `undefined` as that word, all else as JSON.
void append_text(std::string& out, value x);

std::string to_json(value x);
std::string to_text(value x);

} // namespace troupe::rules::sql
