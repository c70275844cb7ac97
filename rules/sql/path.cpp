#include "rules/sql/path.hpp"

#include "rules/sql/json.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

value put_member(std::span<const member> members, path_view path, value item,
                 arena& memory) {
  const auto key = path.front().as_text();
  auto* first = memory.allocate<member>(members.size() + 1);
  auto* last = std::uninitialized_copy(members.begin(), members.end(), first);
  auto* place =
    std::find_if(first, last, [&](const member& x) { return x.key == key; });
  if (place == last)
    *last++ = {key, {}};
  place->value = put(place->value, path.subspan(1), item, memory);
  return value::map({first, last});
}

value put_item(std::span<const value> items, path_view path, value item,
               arena& memory) {
  const auto behind_last = std::ssize(items) + 1;
  const auto index = path.front().is_integer() && !items.empty()
                       ? path.front().as_integer()
                       : behind_last;
  const auto replaced = position_of(index, items.size());
  const auto rest = path.subspan(1);
  array_builder result{memory, items.size() + 1};
  if (index == 0)
    result.add(put({}, rest, item, memory));
  for (std::size_t i = 0; i < items.size(); ++i)
    result.add(i == replaced ? put(items[i], rest, item, memory) : items[i]);
  if (index == behind_last)
    result.add(put({}, rest, item, memory));
  return result.finish();
}

value one_step(value from, value step) {
  if (step.is_text())
    return from.find(step.as_text());
  if (from.is_array() && step.is_integer())
    if (const auto position = position_of(step.as_integer(), from.size()))
      return from.as_array()[*position];
  return {};
}

} // namespace

std::optional<std::size_t> position_of(std::int64_t index,
                                       std::size_t size) noexcept {
  const auto count = static_cast<std::int64_t>(size);
  if (index == 0 || index > count || index < -count)
    return std::nullopt;
  return index > 0 ? index - 1 : count + index;
}

value follow(value start, path_view path, arena& memory) {
  for (; !path.empty(); path = path.subspan(1)) {
    if (start.is_text())
      return follow_in_json(start.as_text(), path, memory).value_or(value{});
    start = one_step(start, path.front());
  }
  return start;
}

value opened(value x, arena& memory) {
  if (!x.is_text())
    return x;
  const auto inner = parse_json(x.as_text(), memory);
  return inner && (inner->is_map() || inner->is_array()) ? *inner : x;
}

value put(value target, path_view path, value item, arena& memory) {
  if (path.empty())
    return item;
  target = opened(target, memory);
  if (path.front().is_text())
    return put_member((target.is_map() ? target : value::map({})).as_map(),
                      path, item, memory);
  return put_item((target.is_array() ? target : value::array({})).as_array(),
                  path, item, memory);
}

} // namespace troupe::rules::sql
