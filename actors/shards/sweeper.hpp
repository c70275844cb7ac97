#pragma once
// Schedules the search for rows of a shard that can be deleted.

#include "actors/quotas/backlog_shares.hpp"
#include "actors/shards/remote_users.hpp"
#include "actors/shards/shard_replica.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::actors {

/// Starts sweeps, more often while the disk is getting full, and passes their
/// results to `backlog_shares` and `tenant_storage`.
class sweeper {
public:
  explicit sweeper(shard_replica& replica)
    : reactor_(replica.here()),
      replica_(replica) {}

  /// Starts the interval. The replica must have a disk.
  void start();
  void make_due() noexcept { sweep_at_ = reactor_.now(); }
  /// `shard::never` without a disk.
  shard::time_point next_due() const noexcept;
  void sweep();

  /// Sees an answer of the disk before the state machine takes it.
  /// @returns the bytes of the backlog, if the answer ends a sweep.
  std::optional<std::uint64_t> note_answer(const shard::disk_finds& found);
  /// The state machine has taken the answer that ended a sweep.
  void finish(std::uint64_t kept_bytes);

private:
  void update_shares(shard_backlog&& kept);
  void update_tenants();
  void note_outdated(std::uint64_t kept_bytes);

  reactor& reactor_;
  shard_replica& replica_;
  remote_users users_{reactor_};
  std::chrono::steady_clock::time_point sweep_at_;
  std::chrono::steady_clock::time_point sweep_began_;
  /// When the shares may ask for the next sweep.
  std::chrono::steady_clock::time_point earliest_sweep_;
  std::uint64_t usable_bytes_ = 0; ///< of the disk, at the last sweep
};

} // namespace troupe::actors
