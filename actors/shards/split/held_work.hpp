#pragma once
// What a node addresses to the shards of a split before they exist.

#include "actors/observation/metrics.hpp"
#include "actors/routing/batch.hpp"
#include "shard/state/session_registry.hpp"

#include <cstdint>
#include <functional>
#include <vector>

namespace troupe::actors {

/// What shard 0 knows about this node's clients, for one shard of its split.
struct split_share {
  /// On a single node: the connected clients whose sessions move there.
  shard::session_registry::part owners{};
  /// In a cluster: the connections whose held publishes must be dropped.
  std::vector<client_ref> fenced{};
};

/// Keeps one shard's batches and queries in their order. The batches go on
/// using their reactors' credit. Belongs to the shard's reactor.
class held_work {
public:
  explicit held_work(metrics& numbers) noexcept : numbers_(numbers) {}

  /// Moves everything out of the batch.
  /// @param runs_shard  leaves the commands that the shard itself lives by.
  void take(command_batch& in, bool runs_shard);
  void add(std::function<void()> query) {
    queries_.push_back(std::move(query));
  }
  /// The connections that have a publish here.
  std::vector<client_ref> publishers() const;
  void release(const std::function<void(command_batch&)>& receive);

private:
  metrics& numbers_;
  std::vector<command_batch> batches_;
  std::vector<std::function<void()>> queries_;
  std::int64_t bytes_ = 0; ///< in `metrics::uncommitted_bytes`
};

} // namespace troupe::actors
