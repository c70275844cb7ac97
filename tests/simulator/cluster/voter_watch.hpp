#pragma once
// Follows the voters of each shard, and checks that a move lowers no count
// (C8).

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::simulator {

struct voter_changes {
  std::uint64_t added = 0;
  std::uint64_t removed = 0;
};

/// Nodes are numbered from 0.
class voter_watch {
public:
  explicit voter_watch(std::uint16_t shards) : shards_(shards) {}

  /// Takes the voters as of the shard's last committed entry.
  /// @param wanted  how many voters the shard should have in the end.
  /// @returns the violation, or an empty text.
  std::string observe(std::uint16_t shard, std::vector<std::uint32_t> voters,
                      std::size_t wanted);
  /// A voter without its data has to be removed before it is added again.
  void disk_lost(std::uint32_t node);

  /// In ascending order.
  const std::vector<std::uint32_t>& voters(std::uint16_t shard) const {
    return shards_[shard].voters;
  }
  /// Whether the node votes in the shard, and has not lost its disk.
  bool must_have_replica(std::uint32_t node, std::uint16_t shard) const;
  const voter_changes& changes() const noexcept { return changes_; }

private:
  struct shard_voters {
    std::vector<std::uint32_t> voters;
    std::vector<std::uint32_t> without_data; ///< some of `voters`
  };

  std::vector<shard_voters> shards_;
  voter_changes changes_;
};

} // namespace troupe::simulator
