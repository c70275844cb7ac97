#include "actors/routing/shard_layout.hpp"

#include "actors/runtime/event_loop.hpp"
#include "base/task_epoch.hpp"
#include "shard/split/split_record.hpp"

#include <cassert>

namespace troupe::actors {

const shard_map& shard_layout::map() const noexcept {
  const auto since = split_since_.load();
  // In a simulation, a task that waits runs the reactors on its own thread.
  return since != base::task_epoch::never
             && (event_loop::is_caller()
                 || base::task_epoch::has_reached(since))
           ? split_
           : first_;
}

std::size_t shard_layout::capacity() const noexcept {
  return first_.count == 1 ? shard::split_record::shards_max : first_.count;
}

void shard_layout::switch_to(shard_map split) {
  assert(first_.count == 1 && split_.count == 1 && split.count <= capacity());
  split_ = std::move(split);
  set_cut(not_cut, not_cut);
  base::task_epoch::begin(split_since_);
}

} // namespace troupe::actors
