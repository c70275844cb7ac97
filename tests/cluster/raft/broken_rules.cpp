// What a node of the simulation does wrong on purpose.

#include "tests/cluster/raft/node.hpp"

#include <algorithm>

namespace troupe::test {

/// As if the disk had what it is only asked to write.
void raft_node::tell_early() {
  if (shape_.broken == broken_rule::none
      || shape_.broken == broken_rule::log_follows_state
      || shape_.broken == broken_rule::reads_ask_a_majority
      || shape_.broken == broken_rule::conflicting_suffix_goes)
    return;
  for (auto& x : replicas_)
    if (shape_.broken != broken_rule::votes_wait_for_fsync
        || x->log->last_index() == x->last_written)
      x->log->written(storage::log_ticket::all);
}

std::vector<std::string> raft_node::stored(std::uint16_t shard) const {
  std::vector<std::string> made;
  store_->read(shard, 1,
               [&](std::uint64_t, std::span<const std::uint8_t> bytes) {
                 made.emplace_back(bytes.begin(), bytes.end());
                 return true;
               });
  return made;
}

/// Remembers what a truncation has removed.
void raft_node::keep_suffixes(
  const std::vector<std::vector<std::string>>& before) {
  for (std::uint16_t shard = 0; shard < simulated_shards; ++shard) {
    const auto now = stored(shard);
    auto& stale = stale_[shard];
    const auto& old = before[shard];
    const auto replaced =
      std::mismatch(old.begin(), old.end(), now.begin(), now.end()).first;
    if (replaced != old.end())
      stale = old;
  }
}

void raft_node::bring_suffixes_back() {
  for (std::uint16_t shard = 0; shard < simulated_shards; ++shard) {
    auto& stale = stale_[shard];
    for (auto next = store_->last_index(shard); next < stale.size(); ++next)
      store_->append(shard, next + 1, stale[next]);
    stale.clear();
  }
  told_ = false;
  store_->step();
  store_.reset();
  told_ = true;
  open_store();
}

} // namespace troupe::test
