#include "admin/api/api_conversion.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace conversion {

/// A double holds every decimal number of up to 15 digits.
constexpr int exact_digits = std::numeric_limits<double>::digits10;
constexpr double exact_max = 1e15;

template <class Number>
std::optional<Number> read_number(std::string_view text) {
  Number number{};
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  if (read.ec != std::errc{} || read.ptr != end)
    return std::nullopt;
  return number;
}

/// @returns nullopt if the sender wrote more digits than a double holds.
std::optional<std::string> print_exactly(double number) {
  char digits[32];
  auto* end = std::to_chars(digits, std::end(digits), number,
                            std::chars_format::general, exact_digits)
                .ptr;
  std::string text{digits, end};
  // Boost.JSON 1.81 may read a number one unit in the last place off.
  const auto back = read_number<double>(text);
  if (std::abs(number) >= exact_max || !back
      || std::nextafter(*back, number) != number)
    return std::nullopt;
  return text;
}

void to_text(json::value& x) {
  if (x.is_double()) {
    if (const auto text = print_exactly(x.get_double()))
      x = *text;
  } else if (x.is_number() || x.is_bool()) {
    x = json::serialize(x);
  }
}

void to_integer(json::value& x) {
  if (x.is_string()) {
    if (const auto number = read_number<std::int64_t>(x.get_string().subview()))
      x = *number;
  } else if (x.is_double() && std::abs(x.get_double()) < exact_max
             && std::trunc(x.get_double()) == x.get_double()) {
    x = static_cast<std::int64_t>(x.get_double());
  }
}

void to_fraction(json::value& x) {
  if (!x.is_string())
    return;
  if (const auto number = read_number<double>(x.get_string().subview());
      number && std::isfinite(*number))
    x = *number;
}

void to_boolean(json::value& x) {
  if (x.is_string() && (x.get_string() == "true" || x.get_string() == "false"))
    x = x.get_string() == "true";
  else if (x.is_int64() && (x.get_int64() == 0 || x.get_int64() == 1))
    x = x.get_int64() == 1;
}

/// Keeps the order of the other members, which User Properties need.
template <class Keeps>
void drop_nulls(json::object& members, const Keeps& keeps) {
  const auto goes = [&](const json::key_value_pair& x) {
    return x.value().is_null() && !keeps(x.key());
  };
  if (std::none_of(members.begin(), members.end(), goes))
    return;
  json::object rest(members.storage());
  for (auto& x : members)
    if (!goes(x))
      rest.emplace(x.key(), std::move(x.value()));
  members = std::move(rest);
}

void drop_nulls(json::object& members) {
  drop_nulls(members, [](std::string_view) { return false; });
}

void convert(json::value& x, const api_field& declared);

void convert_members(json::object& members, std::span<const api_field> fields) {
  const auto field_of = [&](std::string_view name) -> const api_field* {
    for (const auto& field : fields)
      if (field.name == name)
        return &field;
    return nullptr;
  };
  drop_nulls(members, [&](std::string_view name) {
    const auto* field = field_of(name);
    return field != nullptr && field->nullable;
  });
  for (auto& member : members)
    if (const auto* field = field_of(member.key()))
      convert(member.value(), *field);
}

void convert_item(json::value& x, const api_field& declared) {
  switch (declared.type) {
  case api_type::text:
    return to_text(x);
  case api_type::integer:
    return to_integer(x);
  case api_type::number:
    return to_fraction(x);
  case api_type::boolean:
    return to_boolean(x);
  case api_type::object:
    if (auto* members = x.if_object())
      convert_members(*members, declared.fields);
    break;
  case api_type::map:
    if (auto* members = x.if_object()) {
      drop_nulls(*members);
      for (auto& member : *members)
        to_text(member.value());
    }
    break;
  case api_type::any:
  case api_type::file:
    break;
  }
}

void convert(json::value& x, const api_field& declared) {
  if (!declared.list)
    convert_item(x, declared);
  else if (auto* items = x.if_array())
    for (auto& item : *items)
      convert_item(item, declared);
}

} // namespace conversion
} // namespace

void convert_to_declared(json::value& body, const api_field& declared) {
  if (declared.type != api_type::any)
    conversion::convert(body, declared);
  else if (auto* settings = body.if_object()) // Deeper nulls may be data.
    conversion::drop_nulls(*settings);
}

} // namespace troupe::admin
