#pragma once
// How many shards there are, and whether they come from a split.

#include "protocol/topic_keys.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::actors {

/// What decides the shard of a name or a topic.
struct shard_map {
  std::size_t count = 1;
  protocol::topic_keys keys{};
};

/// Only the `node_switch` changes it. Thread-safe.
class shard_layout {
public:
  /// The `sequence` and `position` from this node's switch until the cut.
  static constexpr std::uint64_t not_cut = ~std::uint64_t{0};

  explicit shard_layout(shard_map first) : first_(std::move(first)) {}

  /// A task keeps the map with which it has begun; see `base::task_epoch`.
  const shard_map& map() const noexcept;
  const shard_map& first_map() const noexcept { return first_; }
  /// The number of shards that this process can ever have.
  std::size_t capacity() const noexcept;
  /// Whether this node knows of a split whose shards it does not use yet.
  bool is_splitting() const noexcept { return is_splitting_.load(); }
  /// As in `shard::split_record`, and 0 in data that was never split.
  std::uint64_t sequence() const noexcept { return sequence_.load(); }
  std::uint64_t position() const noexcept { return position_.load(); }

  void set_splitting(bool is_splitting) noexcept {
    is_splitting_.store(is_splitting);
  }
  /// Call it at most once.
  void switch_to(shard_map split);
  void set_cut(std::uint64_t sequence, std::uint64_t position) noexcept {
    sequence_.store(sequence);
    position_.store(position);
  }

private:
  const shard_map first_;
  shard_map split_;
  std::atomic<std::uint64_t> split_since_{~std::uint64_t{0}}; ///< an epoch
  std::atomic<std::uint64_t> sequence_{0};
  std::atomic<std::uint64_t> position_{0};
  std::atomic<bool> is_splitting_{false};
};

} // namespace troupe::actors
