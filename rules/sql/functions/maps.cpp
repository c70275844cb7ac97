// Maps. Text that holds a JSON object is taken as one.

#include "rules/sql/functions/call.hpp"

namespace troupe::rules::sql {

namespace {

/// The first argument as keys with dots between them.
path_view dotted_keys(const call& in) {
  return split_at(in.str(in[0]), '.', in.memory());
}

/// The first argument as one key, or as an array of keys.
path_view listed_keys(const call& in) {
  array_builder keys{in.memory()};
  for (const auto key : in[0].is_array() ? in.array(0) : in.all().first(1))
    keys.add(value::text(in.str(key)));
  return keys.finish().as_array();
}

template <path_view (*Keys)(const call&)>
value get_by(const call& in) {
  const auto found = follow(in[1], Keys(in), in.memory());
  return found.is_undefined() ? in[2] : found;
}

template <path_view (*Keys)(const call&)>
value put_by(const call& in) {
  const auto keys = Keys(in);
  check_depth(keys.size());
  return put(in[2], keys, in[1], in.memory());
}

template <class Make>
value for_each_member(const call& in, Make item_of) {
  const auto members = in.map(0);
  array_builder items{in.memory(), members.size()};
  for (const auto& each : members)
    items.add(item_of(each));
  return items.finish();
}

value map_keys(const call& in) {
  return for_each_member(in,
                         [](const member& x) { return value::text(x.key); });
}

value map_values(const call& in) {
  return for_each_member(in, [](const member& x) { return x.value; });
}

value map_to_entries(const call& in) {
  return for_each_member(in, [&](const member& x) {
    return make_map(in.memory(),
                    {{"key", value::text(x.key)}, {"value", x.value}});
  });
}

/// The first item tells a Redis action to make an argument of each other one.
value map_to_redis_hset_args(const call& in) {
  constexpr int decimals = 6;
  array_builder items{in.memory()};
  items.add(value::text("map_to_redis_hset_args"));
  for (const auto& [key, x] : in.map(0)) {
    if (!x.is_text() && !x.is_number() && !x.is_boolean())
      continue;
    items.add(value::text(key));
    items.add(x.is_floating() && !x.is_long_number()
                ? in.result(compact_decimals(x.as_floating(), decimals))
                : value::text(in.str(x)));
  }
  return items.finish();
}

constexpr function map_table[] = {
  {"map_new", 0, 0, [](const call&) { return value::map({}); }},
  {"map_get", 2, 3, get_by<dotted_keys>},
  {"map_put", 3, 3, put_by<dotted_keys>},
  {"mget", 2, 3, get_by<listed_keys>},
  {"mput", 3, 3, put_by<listed_keys>},
  {"map_keys", 1, 1, map_keys},
  {"map_values", 1, 1, map_values},
  {"map_to_entries", 1, 1, map_to_entries},
  {"map_size", 1, 1,
   [](const call& in) { return value::integer(in.map(0).size()); }},
  {"map_to_redis_hset_args", 1, 1, map_to_redis_hset_args},
};

} // namespace

function_family map_functions() { return map_table; }

} // namespace troupe::rules::sql
