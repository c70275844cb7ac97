#pragma once
// Texts that strangers chose, for lines, tables, JSON and terminals: the one
// place that makes them safe to show.

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::protocol {

/// `text` with nothing in it that a terminal obeys or a reader cannot see:
/// control characters (ASCII's and U+0080 to U+009F), line separators, marks
/// that turn the direction of what follows, and characters without a width are
/// written as `\x1b` or `\u202e`, bytes that are no UTF-8 as `\xff`.
std::string printable(std::string_view text);

/// `text` as a JSON string, quotes included, with the same characters escaped.
/// What is no UTF-8 is taken for Latin-1, so that its bytes can be seen.
std::string json_string(std::string_view text);

/// The same for JSON that was written already: it stays the same value.
std::string printable_json(std::string_view json);

/// `text` for a line of words: in quotes if it could be taken for several.
std::string one_word(std::string_view text);

/// `text`, or its beginning and three dots if it has more bytes.
std::string shortened(std::string_view text, std::size_t longest);

/// Whether valid UTF-8 has a code point for which a receiver may close the
/// connection (MQTT 5.0, 1.5.4): a control character or a non-character.
bool has_disallowed_code_point(std::string_view text) noexcept;

} // namespace troupe::protocol
