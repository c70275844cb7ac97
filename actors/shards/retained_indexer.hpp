#pragma once
// Builds the index of the retained topics that a replica has stored without it.

#include "actors/shards/shard_replica.hpp"

#include <memory>

namespace troupe::actors {

/// Has the state writer index a few topics at a time, with pauses in between.
/// The progress is a row, so it follows restarts and snapshots. Nothing is
/// logged, because each replica indexes its own rows. Belongs to its reactor.
class retained_indexer final : private net::timing_wheel::timer {
public:
  explicit retained_indexer(shard_replica& replica) : replica_(replica) {}

  /// Begins to index unless it does so already, or nothing is missing. Call it
  /// whenever the stored rows may have changed.
  void review();
  void stop() noexcept {
    step_.reset();
    net::timing_wheel::disarm(*this);
  }

private:
  void on_timer() override { review(); }

  shard_replica& replica_;
  /// Exists during a step, which refers to it weakly.
  std::shared_ptr<retained_indexer*> step_;
};

} // namespace troupe::actors
