#pragma once
// This node's part in the Raft group of one shard.

#include "cluster/members/kept_entries.hpp"
#include "cluster/members/recovery_point.hpp"
#include "cluster/members/shard_mover.hpp"
#include "cluster/members/state_receiver.hpp"
#include "cluster/members/state_sender.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace troupe::cluster::members {

class replicas;

/// Owns a replica's log and its snapshot transfers, and does the regular work
/// of a leader. It exists as long as the actor's `replica_driver`. Belongs to
/// the shard's reactor.
class raft_replica {
public:
  /// @param calls     `committed`, `now`, `lost` and `status_changed` are set.
  /// @param is_blank  the disk has nothing of the shard, and is not read. Only
  ///                  such a replica may be opened on a reactor.
  raft_replica(replicas& of, const actors::log_parts& parts,
               cluster::member_callbacks calls, bool is_blank);
  raft_replica(const raft_replica&) = delete;
  raft_replica& operator=(const raft_replica&) = delete;

  cluster::member_log& log() noexcept { return log_; }
  cluster::raft_log& raft() noexcept { return log_.raft(); }
  const cluster::raft_log& raft() const noexcept { return log_.raft(); }
  state_sender& sender() noexcept { return sender_; }
  bool is_leader() const noexcept {
    return raft().role() == cluster::raft_role::leader;
  }
  bool has_voter(shard::node_id node) const;
  bool has_voters(const std::vector<shard::node_id>& all) const;

  /// Takes a Raft message, a proposal, or a message of a snapshot transfer.
  /// @throws shard::record_error  if the message is malformed.
  void receive(shard::node_id from, letter_kind kind,
               std::span<const std::uint8_t> bytes);
  /// See `shard::replicated_log::take_size`.
  std::size_t take_size() noexcept;
  void replace_member(shard::node_id x) noexcept { mover_.replace(x); }
  /// Whether the shard has removed this replica, so that it can be deleted.
  bool is_obsolete() const noexcept { return mover_.is_obsolete(); }
  void life_ended() noexcept { kept_.life_ended(raft().last_index()); }

  replica_figures figures() const;
  /// Nothing unless `site_watch::measures_lag`.
  std::optional<recovery_point::time_point> recovered_to() const noexcept {
    return point_.value();
  }
  /// Whether nothing but heartbeats waits for its ticks.
  bool may_rest() const;
  /// @param avoided  the nodes that shared subscriptions should avoid.
  void tick(const std::vector<std::uint32_t>& avoided);

private:
  cluster::raft_options options(const actors::log_parts& parts,
                                bool is_blank) const;
  cluster::member_callbacks callbacks(cluster::member_callbacks&& given);
  /// Tells the shard of lives that are over, where it is led and does not know.
  void end_lives();
  /// Lets the mover take its next step.
  void change_members();
  /// Hands the lead to the other voters in turn, while damage keeps this leader
  /// from answering.
  void yield_if_unreadable(const std::vector<std::uint32_t>& avoided);
  void count_status();
  /// Tells `kept_` what the standby site needs of this replica's log.
  void keep_for_standby();
  void measure_lag();
  shard::log_index applied() const noexcept;

  replicas& of_;
  std::uint16_t shard_;
  actors::shard_actor& actor_;
  shard_place place_;
  cluster::member_log log_;
  state_sender sender_;
  state_receiver receiver_;
  kept_entries kept_;
  shard_mover mover_;
  recovery_point point_;
  shard::log_index committed_; ///< the last entry that the shard got
  std::uint64_t term_ = 0;     ///< as of the last change of status, like `led_`
  bool led_ = false;
  shard::time_point may_yield_at_{};
  std::size_t yields_ = 0;
  unsigned told_ = 0; ///< ticks until it may be told again
};

} // namespace troupe::cluster::members
