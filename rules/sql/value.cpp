#include "rules/sql/value.hpp"

#include <algorithm>
#include <charconv>
#include <map>

namespace troupe::rules::sql {

namespace {

/// Up to here a key is looked for when it is put. Larger maps lose their
/// repeated keys at the end, or a payload could make building them quadratic.
constexpr std::size_t searched_members_max = 32;

template <class T>
T* copy_with_room(arena& memory, std::span<const T> items,
                  std::size_t capacity) {
  auto* copy = memory.allocate<T>(capacity);
  std::uninitialized_copy(items.begin(), items.end(), copy);
  return copy;
}

/// @returns how many members are left, at the front.
std::size_t merge_repeated_keys(std::span<member> members) {
  std::map<std::string_view, std::size_t> places;
  for (const auto each : members)
    members[places.try_emplace(each.key, places.size()).first->second] = each;
  return places.size();
}

} // namespace

value value::find(std::string_view key) const noexcept {
  if (is_map())
    for (const auto& each : as_map())
      if (each.key == key)
        return each.value;
  return {};
}

double value::nearest_double() const noexcept {
  double x = 0;
  std::from_chars(data<char>(), data<char>() + size(), x);
  return x;
}

value make_text(arena& memory, std::string_view bytes) {
  return value::text(memory.copy(bytes));
}

value make_array(arena& memory, std::span<const value> items) {
  return value::array(
    {copy_with_room(memory, items, items.size()), items.size()});
}

value make_map(arena& memory, std::initializer_list<member> members) {
  return value::map(
    {copy_with_room<member>(memory, members, members.size()), members.size()});
}

value deep_copy(arena& memory, value original) {
  if (original.is_array()) {
    array_builder copy{memory, original.size()};
    for (const auto item : original.as_array())
      copy.add(deep_copy(memory, item));
    return copy.finish();
  }
  if (original.is_map()) {
    map_builder copy{memory, original.size()};
    for (const auto& [key, item] : original.as_map())
      copy.put(memory.copy(key), deep_copy(memory, item));
    return copy.finish();
  }
  if (original.is_long_number()) {
    const auto digits = memory.copy(original.as_text());
    return original.is_floating() ? value::long_decimal(digits)
                                  : value::big_integer(digits);
  }
  return original.is_text() ? make_text(memory, original.as_text()) : original;
}

void array_builder::add(value item) {
  if (size_ == capacity_) {
    items_ = copy_with_room<value>(memory_, {items_, size_}, 2 * size_ + 8);
    capacity_ = 2 * size_ + 8;
  }
  items_[size_++] = item;
}

void map_builder::put(std::string_view key, value item) {
  if (size_ <= searched_members_max) {
    for (auto& earlier : std::span{members_, size_}) {
      if (earlier.key == key) {
        earlier.value = item;
        return;
      }
    }
  }
  if (size_ == capacity_) {
    members_ =
      copy_with_room<member>(memory_, {members_, size_}, 2 * size_ + 4);
    capacity_ = 2 * size_ + 4;
  }
  members_[size_++] = {key, item};
}

value map_builder::finish() {
  if (size_ > searched_members_max)
    size_ = merge_repeated_keys({members_, size_});
  return value::map({members_, size_});
}

} // namespace troupe::rules::sql
