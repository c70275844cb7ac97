#include "actors/shards/shard_access.hpp"

#include "actors/shards/node_storage.hpp"
#include "shard/state/no_effects.hpp"

#include <algorithm>

namespace troupe::actors {

const shard::shard_state_machine& shard_access::empty_state() noexcept {
  static shard::no_effects effects;
  static const shard::shard_state_machine empty{shard::shard_options{},
                                                effects};
  return empty;
}

shard::time_point shard_access::time() const {
  auto now =
    std::max(clock_.shard_time(reactor_.now()), reactor_.message_now());
  if (state_ != nullptr)
    now = std::max(now, state_->last_time());
  return storage_ == nullptr ? now : storage_->times().rounded(now);
}

} // namespace troupe::actors
