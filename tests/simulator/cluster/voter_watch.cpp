#include "tests/simulator/cluster/voter_watch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::simulator {

namespace {

bool lists(const std::vector<std::uint32_t>& nodes, std::uint32_t node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

} // namespace

std::string voter_watch::observe(std::uint16_t shard,
                                 std::vector<std::uint32_t> voters,
                                 std::size_t wanted) {
  std::sort(voters.begin(), voters.end());
  auto& known = shards_[shard];
  const auto before = std::exchange(known.voters, std::move(voters));
  for (const auto node : known.voters)
    changes_.added += lists(before, node) ? 0 : 1;
  std::string violation;
  for (const auto node : before) {
    if (lists(known.voters, node))
      continue;
    ++changes_.removed;
    if (std::erase(known.without_data, node) == 0
        && known.voters.size() < wanted)
      violation = "C8: shard " + std::to_string(shard) + " has removed node "
                  + std::to_string(node + 1) + ", which leaves "
                  + std::to_string(known.voters.size()) + " of "
                  + std::to_string(wanted) + " voters";
  }
  return violation;
}

void voter_watch::disk_lost(std::uint32_t node) {
  for (auto& known : shards_)
    if (lists(known.voters, node))
      known.without_data.push_back(node);
}

bool voter_watch::must_have_replica(std::uint32_t node,
                                    std::uint16_t shard) const {
  const auto& known = shards_[shard];
  return lists(known.voters, node) && !lists(known.without_data, node);
}

} // namespace troupe::simulator
