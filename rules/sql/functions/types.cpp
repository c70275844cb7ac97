// Asking for the kind of a value, and changing it.

#include "rules/sql/functions/call.hpp"
#include "rules/sql/json.hpp"

#include <cmath>
#include <unistr.h>

namespace troupe::rules::sql {

namespace {

constexpr int decimals_max = 253;

template <value_kind... Kinds>
value is_of(const call& in) {
  return value::boolean(((in[0].kind() == Kinds) || ...));
}

template <value_kind... Kinds>
value is_not_of(const call& in) {
  return value::boolean(((in[0].kind() != Kinds) && ...));
}

value is_empty(const call& in) {
  const auto x = opened(in[0], in.memory());
  if (!x.is_array() && !x.is_map() && !(x.is_text() && x.size() == 0))
    in.refuse(0, "an array or a map");
  return value::boolean(x.size() == 0);
}

value to_boolean(const call& in) {
  const auto x = in[0];
  if (x.is_number() && (x.as_floating() == 0 || x.as_floating() == 1))
    return value::boolean(x.as_floating() == 1);
  if (x.is_text() && (x.as_text() == "true" || x.as_text() == "false"))
    return value::boolean(x.as_text() == "true");
  if (!x.is_boolean())
    fail("only true, false, 1, 0, 'true' and 'false' are booleans");
  return x;
}

value to_integer(const call& in) {
  if (in[0].is_boolean())
    return value::integer(in[0].as_boolean() ? 1 : 0);
  const auto x = to_number(in[0]);
  return x.is_floating() ? whole(std::floor(x.as_floating())) : x;
}

value to_floating(const call& in) {
  const auto x = to_number(in[0]).as_floating();
  if (in.size() == 1)
    return value::floating(x);
  return to_number(
    value::text(compact_decimals(x, in.integer_in(1, 1, decimals_max))));
}

value float_to_text(const call& in) {
  return in.result(compact_decimals(to_number(in[0]).as_floating(),
                                    in.integer_in(1, 0, decimals_max)));
}

value to_utf8(const call& in) {
  return value::text(in[0].is_text() ? in.utf8(0) : in.str(in[0]));
}

value to_utf16_le(const call& in) {
  std::string out;
  for (auto rest = to_utf8(in).as_text(); !rest.empty();) {
    ucs4_t code_point = 0;
    rest.remove_prefix(u8_mbtouc(&code_point, bytes_of(rest), rest.size()));
    std::uint16_t units[2];
    const int count = u16_uctomb(units, code_point, 2);
    for (int i = 0; i < count; ++i)
      out += {static_cast<char>(units[i]), static_cast<char>(units[i] >> 8)};
  }
  return in.result(out);
}

template <bool SkipsEmptyText>
value coalesce(const call& in) {
  for (const auto x : in.size() == 1 ? in.array(0) : in.all())
    if (!x.is_undefined() && !(SkipsEmptyText && x.is_text() && x.size() == 0))
      return x;
  return {};
}

constexpr function type_table[] = {
  {"is_null", 1, 1, is_of<value_kind::undefined>},
  {"is_not_null", 1, 1, is_not_of<value_kind::undefined>},
  {"is_null_var", 1, 1, is_of<value_kind::undefined, value_kind::null>},
  {"is_not_null_var", 1, 1, is_not_of<value_kind::undefined, value_kind::null>},
  {"is_str", 1, 1, is_of<value_kind::text>},
  {"is_bool", 1, 1, is_of<value_kind::boolean>},
  {"is_int", 1, 1, is_of<value_kind::integer, value_kind::big_integer>},
  {"is_float", 1, 1, is_of<value_kind::floating>},
  {"is_num", 1, 1,
   [](const call& in) { return value::boolean(in[0].is_number()); }},
  {"is_map", 1, 1, is_of<value_kind::map>},
  {"is_array", 1, 1, is_of<value_kind::array>},
  {"is_empty", 1, 1, is_empty},
  {"str", 1, 1, [](const call& in) { return value::text(in.str(in[0])); }},
  {"str_utf8", 1, 1, to_utf8},
  {"str_utf16_le", 1, 1, to_utf16_le},
  {"bool", 1, 1, to_boolean},
  {"int", 1, 1, to_integer},
  {"float", 1, 2, to_floating},
  {"float2str", 2, 2, float_to_text},
  {"map", 1, 1, [](const call& in) { return value::map(in.map(0)); }},
  {"null", 0, 0, [](const call&) { return value{}; }},
  {"coalesce", 1, any_arity, coalesce<false>},
  {"coalesce_ne", 1, any_arity, coalesce<true>},
};

} // namespace

function_family type_functions() { return type_table; }

} // namespace troupe::rules::sql
