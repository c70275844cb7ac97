// Conversions and comparisons, as EMQX makes them. What cannot be converted
// throws `evaluation_failure`.
#pragma once

#include "rules/sql/budget.hpp"

#include <compare>

namespace troupe::rules::sql {

/// "an array", "text": for reasons, which are logged and so do not quote data.
std::string describe(value x);

/// An integer or a float in decimal, with nothing around it. An integer beyond
/// 64 bits borrows `text`.
std::optional<value> parse_number(std::string_view text) noexcept;
/// Of a number, or of text that is one.
value to_number(value x);
/// Fails for infinity and NaN, which no value holds.
value finite(double x);
/// `x` has no fraction. Fails beyond 64 bits.
value whole(double x);
[[noreturn]] void fail_overflow();

/// With exactly that many decimals.
std::string fixed_decimals(double x, int decimals);
/// With at most that many: no zeros at the end, but for one behind the point.
std::string compact_decimals(double x, int decimals);

/// Numbers, then false, null, true and undefined, then maps, arrays and texts:
/// the order of Erlang's terms. Maps of one size are equivalent or unordered.
std::partial_ordering order(value a, value b, budget& limits);
/// Equal and of one kind: 1 is not 1.0.
bool identical(value a, value b, budget& limits);
/// As `order`, but text beside a number is read as a number, and a boolean or
/// null beside text as text.
std::partial_ordering order_loosely(value a, value b, budget& limits);

/// False unless both are text and `filter` is a valid Topic Filter.
bool topic_matches(value topic, value filter) noexcept;

} // namespace troupe::rules::sql
