#pragma once
// Whether this node is in the standby site, and its recovery point.

#include "cluster/members/member_options.hpp"
#include "cluster/members/node_roster.hpp"
#include "cluster/members/replica_set.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>

namespace troupe::cluster::members {

/// Thread-safe.
class standby_state {
public:
  /// Both arguments outlive it.
  standby_state(const member_options& options, const node_roster& roster)
    : options_(options),
      roster_(roster),
      keeps_copy_(options.kept_nodes.has_value()),
      position_(options.position) {}

  /// Call it when the roster has a new member list or record of the sites.
  void follow_roster();
  bool is_standby() const noexcept { return is_standby_.load(); }

  /// Takes the recovery point of the replicas. Call it once a second.
  void measure(const replica_set& shards);
  /// See `member::position`.
  std::optional<copy_position> position() const;
  /// See `member::keeps_copy`.
  bool keeps_copy() const noexcept { return keeps_copy_.load(); }
  void give_up_copy();
  /// The age of the recovery point.
  std::optional<std::chrono::milliseconds> lag() const;

private:
  const member_options& options_;
  const node_roster& roster_;
  std::atomic<bool> is_standby_{false};
  std::atomic<bool> keeps_copy_;

  mutable std::mutex mutex_; ///< orders the changes, and guards what follows
  std::optional<copy_position> position_;
  /// Its point by the monotonic clock, if it was measured since the start.
  std::optional<std::chrono::steady_clock::time_point> measured_;
};

} // namespace troupe::cluster::members
