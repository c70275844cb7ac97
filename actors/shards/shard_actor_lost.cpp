// What becomes of an entry that has to be proposed again, and of publications
// that come too late for that.

#include "actors/shards/shard_actor.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <iterator>

namespace troupe::actors {

/// Somebody else led meanwhile, or it was refused. What the entry was to do is
/// still to be done.
void shard_actor::lost(const shard::entry_ptr& entry) {
  if (entry != next_)
    return;
  std::erase_if(next_->commands, [](const shard::command& x) {
    return std::holds_alternative<shard::limits_command>(x);
  });
  count_kept(true);
  gathered_.insert(gathered_.begin(),
                   std::make_move_iterator(next_->commands.begin()),
                   std::make_move_iterator(next_->commands.end()));
  owed_.insert(owed_.begin(), owed_in_log_.begin(), owed_in_log_.end());
  owed_in_log_.clear();
  next_ = nullptr;
  arm();
}

bool shard_actor::is_late(const shard::command& x) const {
  const auto* its = std::get_if<shard::publish_command>(&x);
  return its != nullptr && its->publisher
         && gone_.contains(key_of(its->publisher));
}

bool shard_actor::is_of_client(const shard::command& x) const {
  const auto* its = std::get_if<shard::publish_command>(&x);
  return its != nullptr && its->publisher;
}

void shard_actor::drop(std::vector<shard::command>& from,
                       bool (shard_actor::*which)(const shard::command&)
                         const) {
  std::int64_t weight = 0;
  std::erase_if(from, [&](const shard::command& x) {
    const bool drops = (this->*which)(x);
    weight += drops ? weight_of(x) : 0;
    count(here().numbers().accepted_too_late, std::uint64_t{drops});
    return drops;
  });
  if (weight != 0)
    count(here().numbers().uncommitted_bytes, -weight);
}

} // namespace troupe::actors
