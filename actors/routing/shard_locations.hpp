#pragma once
// Where the shards are, as this node knows it.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::actors {

/// Each shard's reactor writes its entry, and any thread may read it. An answer
/// can be outdated by the time the caller uses it.
class shard_locations {
public:
  explicit shard_locations(std::size_t shards) : entries_(shards) {}

  /// Whether this node has a replica of the shard that has rows.
  bool is_local(std::uint16_t shard) const noexcept {
    return entries_[shard].is_local.load();
  }
  bool all_local() const noexcept {
    return std::all_of(entries_.begin(), entries_.end(),
                       [](const entry& x) { return x.is_local.load(); });
  }
  /// The number of the node that leads the shard. It is 0 while no leader is
  /// known, and on a single node.
  std::uint32_t leader(std::uint16_t shard) const noexcept {
    return entries_[shard].leader.load();
  }

  void set_local(std::uint16_t shard, bool local) noexcept {
    if (is_local(shard) != local) // other reactors read this cache line
      entries_[shard].is_local.store(local);
  }
  void set_leader(std::uint16_t shard, std::uint32_t node) noexcept {
    entries_[shard].leader.store(node);
  }

private:
  struct entry {
    std::atomic<bool> is_local{true};
    std::atomic<std::uint32_t> leader{0};
  };
  std::vector<entry> entries_;
};

} // namespace troupe::actors
