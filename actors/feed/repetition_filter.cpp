#include "actors/feed/repetition_filter.hpp"

#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

bool repetition_filter::origin::take(const numbered_message& one,
                                     const protocol::topic_keys& keys) {
  auto& last = last_[order_key(*one.message, keys)];
  const bool is_new = one.number > std::max(last, floor_);
  last = std::max(last, one.number);
  return is_new || !shard::holds(shard::rule::repetitions_are_dropped);
}

repetition_filter::origin*
repetition_filter::origin_of(const relayed_copies& copies) {
  auto& from = origins_[shard::node_of(copies.origin)];
  if (shard::is_before(copies.origin, from.life_))
    return nullptr;
  if (std::exchange(from.life_, copies.origin) != copies.origin) {
    from.floor_ = 0;
    from.last_.clear();
  }
  from.floor_ = std::max(from.floor_, copies.floor);
  if (from.last_.size() >= from.trim_at_) {
    boost::unordered::erase_if(
      from.last_, [&](const auto& x) { return x.second <= from.floor_; });
    from.trim_at_ = std::max<std::size_t>(64, 2 * from.last_.size());
    if (from.last_.bucket_count() > 4 * from.trim_at_)
      from.last_.rehash(0);
  }
  return &from;
}

bool repetition_filter::has_had(const repeated_copy& logged,
                                const protocol::topic_keys& keys) const {
  const auto from = origins_.find(shard::node_of(logged.origin));
  if (from == origins_.end() || from->second.life_ != logged.origin
      || !shard::holds(shard::rule::repetitions_are_dropped))
    return false;
  const auto last =
    from->second.last_.find(order_key(*logged.copy.message, keys));
  return last != from->second.last_.end() && last->second >= logged.number;
}

} // namespace troupe::actors
