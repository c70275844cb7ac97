#include "rules/sql/jq/exact_integers.hpp"

#include "rules/sql/budget.hpp"
#include "rules/sql/json.hpp"

#include <algorithm>
#include <cmath>
#include <map>

namespace troupe::rules::sql::jq {

namespace {

bool is_large_number(value x) {
  return x.is_number() && std::abs(x.as_floating()) >= 0x1p53;
}

bool has_large_number(value x) {
  if (x.is_array())
    return std::ranges::any_of(x.as_array(), has_large_number);
  if (x.is_map())
    return std::ranges::any_of(x.as_map(), has_large_number, &member::value);
  return is_large_number(x);
}

class integer_restorer {
public:
  explicit integer_restorer(arena& memory) : memory_{memory} {}

  void collect(value x) {
    if (x.is_array()) {
      for (const auto item : x.as_array())
        collect(item);
    } else if (x.is_map()) {
      for (const auto& each : x.as_map())
        collect(each.value);
    } else if (is_large_number(x) && !x.is_floating()) {
      auto& exact = exact_.try_emplace(x.as_floating(), x).first->second;
      if (to_json(exact) != to_json(x))
        exact = {};
    }
  }

  value restore(value x) const {
    if (x.is_array()) {
      array_builder items{memory_, x.size()};
      for (const auto item : x.as_array())
        items.add(restore(item));
      return items.finish();
    }
    if (x.is_map()) {
      map_builder members{memory_, x.size()};
      for (const auto& each : x.as_map())
        members.put(each.key, restore(each.value));
      return members.finish();
    }
    const auto found =
      is_large_number(x) ? exact_.find(x.as_floating()) : exact_.end();
    if (found == exact_.end())
      return x;
    if (found->second.is_undefined())
      fail("jq rounds several long integers of the input to the same number; "
           "select them with a path such as payload.id");
    return found->second;
  }

private:
  arena& memory_;
  /// By the nearest double; undefined if several integers have the same one.
  std::map<double, value> exact_;
};

} // namespace

value with_exact_integers(value outputs, std::string_view input,
                          arena& memory) {
  if (!has_large_number(outputs))
    return outputs;
  integer_restorer restorer{memory};
  restorer.collect(parse_json(input, memory).value_or(value{}));
  return restorer.restore(outputs);
}

} // namespace troupe::rules::sql::jq
