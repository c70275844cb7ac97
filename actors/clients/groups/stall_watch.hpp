#pragma once
// Gives the unsent messages of a group's stalled member to the other members.

#include "actors/clients/groups/stall_detector.hpp"
#include "net/timing_wheel.hpp"
#include "shard/client_ref.hpp"

#include <string>
#include <vector>

namespace troupe::actors {

class client_reactor;
class session;

/// Watches the members on one reactor while they can be sent nothing. A message
/// leaves a member's queue only if another member can take it, so members that
/// wait for the same database keep their order. With a hash, a message has only
/// one member, and stays. Belongs to its reactor's thread.
class stall_watch final : private net::timing_wheel::timer {
public:
  explicit stall_watch(client_reactor& on) : reactor_(on) {}

  /// Call if `member_load::begin_watch` has returned true.
  void add(shard::client_ref who);
  /// Another node can take what this shard has leased to overdue members.
  void recall(std::uint16_t shard, const std::string& share_name,
              const std::string& filter);

private:
  using verdict = stall_detector::verdict;
  using time_point = std::chrono::steady_clock::time_point;
  struct watched {
    shard::client_ref who;
    verdict found = verdict::busy;
    time_point next_search{}; ///< of its queue, while `found` stays the same
  };

  void on_timer() override;
  void look_at(watched& member, session& its, stall_detector::duration elapsed);
  void hand_over(session& from, verdict found);

  client_reactor& reactor_;
  std::vector<watched> members_;
  time_point looked_at_{};
};

} // namespace troupe::actors
