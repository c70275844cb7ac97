#pragma once
// Whether this node may serve clients, and whether others still do.

#include "actors/shards/reactor.hpp"
#include "cluster/members/lease.hpp"
#include "cluster/members/lives.hpp"
#include "shard/log/members.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>

namespace troupe::cluster::members {

class shard_member;

/// Returns the first incarnation of `node` that the cluster metadata does not
/// declare dead, or nothing if it declares none dead. Any thread.
std::optional<shard::node_life>
first_live_incarnation(const actors::record_board& records, std::uint32_t node);

/// Asks the leader of shard 0 for a lease again and again, has clients end
/// without one, and where that shard is led writes down which nodes have ended.
/// On the reactor of shard 0, while its `shard_member` lives.
class life_watch {
public:
  /// @param span  `cluster.node_timeout`
  life_watch(actors::reactor& on, shard_member& first,
             std::chrono::milliseconds span);

  void heard(shard::node_id from) {
    lives_.heard(static_cast<std::uint32_t>(from));
  }
  /// See `lives::ended`.
  void ended(shard::node_life before) { lives_.ended(before); }
  /// Does the same for the latest incarnation that shard 0 knows of `node`.
  void process_ended(shard::node_id node);
  /// Several times a second. What it asks of the log is for the engine's next
  /// turn.
  void tick();

  /// Whether the last request for the lease has no answer yet.
  bool awaits_lease() const noexcept { return unanswered_.has_value(); }
  /// A majority has confirmed the leader after the request of that time.
  void lease_granted(lease::time_point asked);
  /// The leader of shard 0 has sent a Raft message or a notice.
  void leader_is_heard();
  /// Repeats an open request.
  void leader_changed();
  /// Takes the result of `leader_reach`. The lease counts from that time at the
  /// latest. If it ends so, this node declares itself dead, because it cannot
  /// release its sessions in the shards that it does not reach.
  void lack_leader(std::optional<lease::time_point> since);

private:
  void ask(lease::time_point now);
  void tell_deadline();
  void take(lease::standing now);
  void refuse_waiting();
  void end_clients(bool only_new);
  void end_lives();
  void declare_dead(shard::node_life life, std::string_view why);
  /// The others have ended this life while it was away.
  bool is_given_up() const;

  actors::reactor& on_;
  shard_member& first_; ///< of shard 0
  lease lease_;
  lives lives_;
  lease::standing told_ = lease::standing::lost;
  std::optional<lease::time_point> unanswered_; ///< when it was asked last
  std::optional<lease::time_point> refuse_at_;  ///< `refuse_waiting`
  bool writes_ = false;                         ///< a record is on its way
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace troupe::cluster::members
