#include "cluster/members/rank_watch.hpp"

#include "cluster/members/placement_records.hpp"

#include <utility>

namespace troupe::cluster::members {

bool rank_watch::refresh() {
  const std::uint64_t revision =
    records_.revision_of(zone_ranks::key) == 0 ? 0 : records_.last_revision();
  if (std::exchange(revision_, revision) == revision)
    return false;
  auto stored = read_node_ranks(records_);
  if (stored == ranks_)
    return false;
  ranks_ = std::move(stored);
  distant_.clear();
  if (const auto own = ranks_.find(self_); own != ranks_.end())
    for (const auto& [node, rank] : ranks_)
      if (rank > own->second)
        distant_.push_back(node);
  return true;
}

} // namespace troupe::cluster::members
