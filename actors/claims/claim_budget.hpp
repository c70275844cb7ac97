#pragma once
// How many claims a shard's leader lets each node have on their way to the log.

#include "shard/log/replicated_log.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

namespace troupe::actors {

/// A message waits for all claims that are ahead of it in the log, so the whole
/// cluster has only a few hundred there. The nodes that have lately claimed
/// much divide them, so an idle or dead node takes nothing from the others. The
/// caller supplies the time. Not thread-safe.
class claim_budget {
public:
  /// The entry at `index` has a claim of a client of that node.
  void note_claim(std::uint32_t node, shard::log_index index,
                  shard::time_point now);
  /// Call it several times a second.
  /// @param base  see `commit_times`. Slow disks and links need larger entries
  ///              for the same rate.
  void review(std::size_t shards, std::chrono::nanoseconds base,
              shard::time_point now);
  std::uint16_t share_of(std::uint32_t node) const;

private:
  struct demand {
    shard::log_index index = 0;
    std::size_t claims = 0; ///< in that entry
    bool is_busy = false;
    shard::time_point busy_at{};
  };

  std::map<std::uint32_t, demand> nodes_;
  std::size_t busy_nodes_ = 0;
  std::size_t total_ = 0;
  std::chrono::nanoseconds base_{0}; ///< from before the claims have raised it
  shard::time_point quiet_at_ = shard::time_point::min();
};

} // namespace troupe::actors
