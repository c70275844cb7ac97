#pragma once
// The fencing token of work that follows a shard's leader (ADR 53).

#include <cstdint>

namespace troupe::shard {

/// Sources and rules run on the leader of a shard, and write to other shards.
struct leader_term {
  std::uint16_t shard = 0;
  std::uint64_t term = 0; ///< of Raft; 0: the writer needs no fence

  explicit operator bool() const noexcept { return term != 0; }
};

} // namespace troupe::shard
