// Arrays. Positions count from 1.

#include "rules/sql/functions/call.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

std::span<const value> filled_array(const call& in, std::size_t i) {
  if (in.array(i).empty())
    fail("the array is empty");
  return in.array(i);
}

value nth(const call& in) {
  const auto items = filled_array(in, 1);
  return items[in.integer_in(0, 1, items.size()) - 1];
}

value sublist(const call& in) {
  auto items = in.array(in.size() - 1);
  if (in.size() == 3)
    items = items.subspan(std::min(in.integer_in(0, 1) - 1, std::ssize(items)));
  return value::array(
    items.first(std::min(in.integer_in(in.size() - 2, 0), std::ssize(items))));
}

value contains(const call& in) {
  const auto items = in.array(1);
  return value::boolean(std::any_of(items.begin(), items.end(), [&](value x) {
    return identical(in[0], x, in.limits());
  }));
}

/// Among maps with `topic` and `qos`.
template <bool WithWildcards>
value contains_topic(const call& in) {
  for (const auto subscription : in.array(0)) {
    in.limits().spend(subscription.size() + in[1].size());
    const auto filter = subscription.find("topic");
    const bool fits = WithWildcards
                        ? topic_matches(in[1], filter)
                        : filter.is_text() && filter.as_text() == in.text(1);
    if (fits
        && (in.size() == 2
            || identical(in[2], subscription.find("qos"), in.limits())))
      return value::boolean(true);
  }
  return value::boolean(false);
}

template <class Write>
value joined(const call& in, std::string_view separator, Write text_of) {
  const auto items = in.array(in.size() - 1);
  std::string out;
  for (const auto& item : items) {
    if (&item != items.data())
      append_bounded(out, separator);
    append_bounded(out, text_of(item));
  }
  return in.result(out);
}

value join_to_string(const call& in) {
  return joined(in, in.size() == 2 ? in.text(0) : ", ",
                [&](value x) { return in.str(x); });
}

/// Quotes are doubled, which ends the literal in no dialect.
std::string sql_literal(const call& in, value x) {
  if (x.is_undefined())
    return "NULL";
  if (x.is_number())
    return std::string{in.str(x)};
  std::string literal = "'";
  for (const char byte : in.str(x))
    literal.append(byte == '\'' || byte == '\\' ? 2 : 1, byte);
  return literal + "'";
}

value join_to_sql_values(const call& in) {
  return joined(in, ", ", [&](value x) { return sql_literal(in, x); });
}

constexpr function array_table[] = {
  {"nth", 2, 2, nth},
  {"length", 1, 1,
   [](const call& in) { return value::integer(in.array(0).size()); }},
  {"sublist", 2, 3, sublist},
  {"first", 1, 1, [](const call& in) { return filled_array(in, 0).front(); }},
  {"last", 1, 1, [](const call& in) { return filled_array(in, 0).back(); }},
  {"contains", 2, 2, contains},
  {"contains_topic", 2, 3, contains_topic<false>},
  {"contains_topic_match", 2, 3, contains_topic<true>},
  {"join_to_string", 1, 2, join_to_string},
  {"join_to_sql_values_string", 1, 1, join_to_sql_values},
};

} // namespace

function_family array_functions() { return array_table; }

} // namespace troupe::rules::sql
