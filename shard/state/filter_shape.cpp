#include "shard/state/filter_shape.hpp"

#include <algorithm>
#include <bit>

namespace troupe::shard {

void filter_shape::append_filter(std::string_view topic,
                                 std::string& to) const {
  for (std::size_t i = 0; i < levels; ++i) {
    const auto level = topic.substr(0, topic.find('/'));
    if (i != 0)
      to.push_back('/');
    to.append(is_plus(i) ? std::string_view{"+"} : level);
    topic.remove_prefix(std::min(level.size() + 1, topic.size()));
  }
  if (multi_level)
    to.append("/#");
}

std::optional<filter_shape> shape_of(std::string_view filter) noexcept {
  filter_shape shape;
  shape.multi_level = filter.ends_with("/#");
  if (shape.multi_level)
    filter.remove_suffix(2);
  while (true) {
    const auto level = filter.substr(0, filter.find('/'));
    if (shape.levels == filter_shape::levels_max || level == "#")
      return std::nullopt;
    if (level == "+")
      shape.pluses |= static_cast<std::uint16_t>(1U << shape.levels);
    ++shape.levels;
    if (level.size() == filter.size())
      break;
    filter.remove_prefix(level.size() + 1);
  }
  if (shape.is_plus(0) || (shape.pluses == 0 && !shape.multi_level)
      || std::popcount(shape.pluses) > filter_shape::pluses_max)
    return std::nullopt;
  return shape;
}

} // namespace troupe::shard
