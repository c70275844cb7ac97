// Numbers that would lose digits as a 64-bit integer or a double.
#pragma once

#include "rules/sql/value.hpp"

#include <compare>
#include <optional>
#include <string>
#include <vector>

namespace troupe::rules::sql {

/// No shorter text is a long number.
inline constexpr std::size_t long_number_size_min = 17;

/// Recognizes a JSON number without an exponent that has to keep its digits:
/// an integer beyond 64 bits, a decimal with more than 17 significant digits,
/// or one with more than 15 of which at most 4 follow the point (an amount of
/// money). Other decimals of 16 or 17 digits are how programs print doubles.
/// @returns a value that borrows `text`; nullopt for any other text, and for a
///          number beyond the range of a double.
std::optional<value> long_number(std::string_view text) noexcept;

/// The long numbers outside the strings of a JSON text, in their order. Looks
/// at only every 17th byte of a text that has no long run of digits.
std::vector<std::string_view> long_numbers_in(std::string_view json);

/// Whether `number` is an integer that a double holds only approximately.
bool is_rounded_as_double(value number);

/// Requires two big integers.
std::strong_ordering order_big_integers(value a, value b) noexcept;

/// The magnitude of a big integer in base 256, least significant byte first.
std::string magnitude_of(value big_integer);
/// The decimal digits of such a magnitude.
std::string digits_of_magnitude(std::string_view bytes);

} // namespace troupe::rules::sql
