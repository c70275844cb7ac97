#include "rules/sql/convert.hpp"

#include "protocol/topic.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/long_numbers.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace troupe::rules::sql {

namespace {

template <class T>
bool read_whole(std::string_view text, T& number) {
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  return read.ec == std::errc{} && read.ptr == end;
}

int rank_of(value x) {
  switch (x.kind()) {
  case value_kind::integer:
  case value_kind::floating:
  case value_kind::big_integer:
    return 0;
  case value_kind::boolean:
    return x.as_boolean() ? 3 : 1;
  case value_kind::null:
    return 2;
  case value_kind::undefined:
    return 4;
  case value_kind::map:
    return 5;
  case value_kind::array:
    return 6;
  case value_kind::text:
    break;
  }
  return 7;
}

/// A long double holds every integer of 64 bits.
long double exactly(value number) {
  return number.is_integer() ? static_cast<long double>(number.as_integer())
                             : number.as_floating();
}

/// Requires that one of the two numbers is a big integer.
[[gnu::cold]] std::partial_ordering order_with_big_integer(value a, value b) {
  if (a.is_floating() || b.is_floating())
    return a.as_floating() <=> b.as_floating();
  if (a.is_integer())
    return 0.0 <=> b.as_floating();
  return b.is_integer() ? a.as_floating() <=> 0.0 : order_big_integers(a, b);
}

std::partial_ordering order_numbers(value a, value b) {
  if (a.is_big_integer() || b.is_big_integer()) [[unlikely]]
    return order_with_big_integer(a, b);
  return exactly(a) <=> exactly(b);
}

std::partial_ordering order_at(value a, value b, budget& limits,
                               std::size_t depth) {
  check_depth(depth);
  limits.spend(a.size());
  if (rank_of(a) != rank_of(b))
    return rank_of(a) <=> rank_of(b);
  if (a.is_number())
    return order_numbers(a, b);
  if (a.is_text())
    return a.as_text() <=> b.as_text();
  if (a.is_array()) {
    for (std::size_t i = 0; i < std::min(a.size(), b.size()); ++i) {
      const auto items =
        order_at(a.as_array()[i], b.as_array()[i], limits, depth + 1);
      if (!std::is_eq(items))
        return items;
    }
  } else if (a.is_map() && a.size() == b.size()) {
    for (const auto& [key, item] : a.as_map()) {
      limits.spend(b.size());
      if (!std::is_eq(order_at(item, b.find(key), limits, depth + 1)))
        return std::partial_ordering::unordered;
    }
  }
  return a.size() <=> b.size();
}

value made_like(value x, value other) {
  if (x.is_text() && other.is_number())
    return to_number(x);
  if (x.is_boolean() && other.is_text())
    return value::text(x.as_boolean() ? "true" : "false");
  return x.is_null() && other.is_text() ? value::text("null") : x;
}

/// Rounds the scaled fraction, as Erlang's `float_to_binary` does: 0.15 becomes
/// 0.2, although the float is a little less than 0.15.
std::string scaled_decimals(double x, int decimals) {
  const auto scale = std::llround(std::pow(10, decimals));
  double integral = 0;
  const auto fraction = std::llround(std::modf(std::abs(x), &integral) * scale);
  auto text = (std::signbit(x) ? "-" : "")
              + std::to_string(std::llround(integral) + fraction / scale);
  if (decimals > 0)
    text += "." + std::to_string(scale + fraction % scale).substr(1);
  return text;
}

} // namespace

std::string describe(value x) {
  switch (x.kind()) {
  case value_kind::undefined:
    return "undefined";
  case value_kind::null:
    return "null";
  case value_kind::boolean:
    return "a boolean";
  case value_kind::integer:
    return "an integer";
  case value_kind::floating:
    return "a float";
  case value_kind::big_integer:
    return "an integer beyond 64 bits";
  case value_kind::array:
    return "an array";
  case value_kind::map:
    return "a map";
  case value_kind::text:
    break;
  }
  return "text";
}

std::optional<value> parse_number(std::string_view text) noexcept {
  if (text.starts_with('+') && !text.starts_with("+-"))
    text.remove_prefix(1);
  if (std::int64_t integer = 0; read_whole(text, integer))
    return value::integer(integer);
  if (text.find_first_of(".eE") == std::string_view::npos)
    return long_number(text);
  if (double floating = 0;
      read_whole(text, floating) && std::isfinite(floating))
    return value::floating(floating);
  return std::nullopt;
}

value to_number(value x) {
  if (x.is_number())
    return x;
  if (!x.is_text())
    fail("expected a number, not " + describe(x));
  const auto number = parse_number(x.as_text());
  if (!number)
    fail("the text is not a number");
  return *number;
}

value finite(double x) {
  if (!std::isfinite(x))
    fail("the result is not a finite number");
  return value::floating(x);
}

value whole(double x) {
  if (!(x >= -0x1p63 && x < 0x1p63))
    fail_overflow();
  return value::integer(static_cast<std::int64_t>(x));
}

void fail_overflow() {
  fail("the result does not fit a signed integer of 64 bits");
}

std::string fixed_decimals(double x, int decimals) {
  constexpr std::size_t before_decimals_max = 311;
  // Erlang rounds an exact half away from zero, `to_chars` to the even digit.
  const bool is_half = std::fmod(std::ldexp(std::abs(x), decimals), 1) == 0.5;
  if (is_half && std::abs(x) * std::pow(10, decimals) < 0x1p52)
    x = std::nextafter(x, 2 * x);
  std::string text(before_decimals_max + decimals, '\0');
  const auto written = std::to_chars(text.data(), text.data() + text.size(), x,
                                     std::chars_format::fixed, decimals);
  text.resize(written.ptr - text.data());
  return text;
}

std::string compact_decimals(double x, int decimals) {
  const bool is_short = decimals < 19 && std::abs(x) <= 0x1p53;
  auto text =
    is_short ? scaled_decimals(x, decimals) : fixed_decimals(x, decimals);
  while (decimals > 0 && text.ends_with('0') && !text.ends_with(".0"))
    text.pop_back();
  return text;
}

std::partial_ordering order(value a, value b, budget& limits) {
  return order_at(a, b, limits, 0);
}

bool identical(value a, value b, budget& limits) {
  return a.kind() == b.kind() && std::is_eq(order(a, b, limits));
}

std::partial_ordering order_loosely(value a, value b, budget& limits) {
  if (a.is_number() && b.is_number())
    return order_numbers(a, b);
  return order(made_like(a, b), made_like(b, a), limits);
}

bool topic_matches(value topic, value filter) noexcept {
  return topic.is_text() && filter.is_text() && topic.size() > 0
         && protocol::is_valid_topic_filter(filter.as_text())
         && protocol::matches(filter.as_text(), topic.as_text());
}

} // namespace troupe::rules::sql
