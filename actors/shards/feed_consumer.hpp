#pragma once
// Carries out a shard's feed on this node.

#include "actors/claims/claim_gate.hpp"
#include "actors/feed/feed_client.hpp"
#include "actors/feed/group_arrivals.hpp"
#include "actors/feed/held_acks.hpp"
#include "actors/feed/held_leases.hpp"
#include "actors/feed/open_queries.hpp"
#include "actors/feed/repetition_filter.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/connack_barrier.hpp"
#include "actors/shards/departed_clients.hpp"
#include "actors/shards/early_claim_sender.hpp"
#include "actors/shards/gap_repair.hpp"
#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_access.hpp"
#include "actors/shards/unlogged_publisher.hpp"

#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>

namespace troupe::actors {

/// Delivers the feed's items to this node's clients, and tells the proposer
/// what has become of its entries. It needs no replica.
class feed_consumer {
public:
  feed_consumer(shard_access& access, proposer& proposals);

  feed_client& client() noexcept { return client_; }
  open_queries& queries() noexcept { return queries_; }
  unlogged_publisher& publisher() noexcept { return publisher_; }
  early_claim_sender& claims() noexcept { return claims_; }
  const early_claim_sender& claims() const noexcept { return claims_; }
  departed_clients& departed() noexcept { return departed_; }
  owner_audit& owners() noexcept { return repair_.owners(); }
  /// The shard is new from a split, and knows this incarnation. The feed begins
  /// behind this entry, without a summary.
  void begin_at(shard::log_index index);
  /// Takes the routes and barriers of a reactor's batch.
  void receive(const command_batch& in);
  /// Sees each command of a reactor before the proposer gathers it.
  /// @returns true if the command is consumed and must not be gathered.
  bool intercept(shard::command& command);
  /// See `feed_frame::claim_share`.
  void set_claim_share(std::uint16_t share) noexcept { claim_share_ = share; }
  /// Passes waiting claims on, as far as this node's share has room.
  void admit_claims();
  /// Has the proposer make its next entry. None may be pending.
  /// @returns whether reads or unlogged messages wait to be sent now.
  bool propose();
  /// Sets the number of shards that divide the node's budgets.
  void share_among(std::size_t shards) noexcept;
  /// Delivers items until the reactor has to do something else.
  /// @returns false if it has to be called again soon.
  bool deliver();
  /// Whether a logged entry has stopped being pending since the last call.
  bool take_settled() noexcept { return std::exchange(has_settled_, false); }
  /// Whether `shard_access::totals` has changed since the last call.
  bool take_new_totals() noexcept { return std::exchange(has_totals_, false); }
  void tick();
  queue_heads heads() const noexcept;

  /// Whether the feed has reported an entry of this incarnation, so that the
  /// shard's leaders know this node.
  bool has_proposed() const noexcept { return own_index_ != 0; }
  /// Whether a claim may still wait for a client that this node had to evict.
  bool is_handing_over() const noexcept {
    return reactor_.now() < hands_over_until_;
  }
  /// @param name_of  returns the name of the node with that number.
  void name_nodes_by(std::function<std::string(std::uint32_t)> name_of) {
    node_name_ = std::move(name_of);
  }
  std::string name_of_node(std::uint32_t node) const {
    return node_name_ ? node_name_(node) : std::to_string(node);
  }

  /// Whether items, grants or publishes wait, or the replica lacks this node's
  /// entries.
  bool is_busy() const noexcept {
    return client_.has_items() || connacks_.holds_grants()
           || publisher_.is_busy() || claims_.is_busy() || repair_.has_items()
           || !acks_.empty() || !gate_.empty()
           || (replica_index_ < own_index_
               && !reactor_.shared().replicas_suspended.load());
  }

  /// See `shard_path::is_drained`.
  bool is_drained() const noexcept {
    return publisher_.empty() && !claims_.is_busy() && gate_.empty()
           && client_.oldest_read() == 0 && !repair_.is_visiting()
           && !repair_.has_items();
  }

  // The feed and the local replica both report the cluster metadata. These
  // ignore what is not newer than the node's.
  void apply_metadata(const metadata_change& change);
  void replace_metadata(shard::log_index index,
                        const shard::shared_records::table& records,
                        const base::packed_map& packed);

  /// The local replica has finished the entries up to `index`.
  void replica_reached(shard::log_index index) { replica_index_ = index; }
  /// Nobody waits for the local replica any more.
  void replica_closed() { replica_reached(no_replica); }
  /// Whether the replica has reached the feed's present position.
  bool is_replica_level() const noexcept {
    return has_started_ && replica_index_ >= client_.position();
  }

private:
  static constexpr auto no_replica =
    std::numeric_limits<shard::log_index>::max();

  void take(message_copy& x);
  void take(repeated_copy& x);
  void take(const relayed_copies& x);
  void take(const publications_finished& x) {
    publisher_.finish(x);
    departed_.sweep();
  }
  void take(const copies_missed&) { repair_.visit(gap_kind::copies); }
  void take(client_answer& x);
  void take(const delivery_note& x);
  void take(session_grant& x);
  void take(read_answer& x);
  void take(group_message& x);
  void take(const unclaimed_message& x);
  void take(const doubted_lease& x);
  void take(const client_fenced& x);
  void take(const metadata_answer& x);
  void take(const entry_outcome& x);
  void take(const feed_reset& x);
  void take(const metadata_snapshot& x);
  void take(const incarnation_seen& x);
  void take(const retained_presence& x);
  void take(const shard_totals_ptr& x);
  void take(const awaited_forward& x);
  void take(const outbox_confirmed& x);
  void take(const metadata_change& x);
  void take(const forward_applied& x);
  /// Tells the log, `$SYS` and the rules that the connection has ended.
  void take(const lost_connection& x);

  /// Ends the pending entry, and asks for its reads.
  void finish_pending();
  group_arrivals::members members_of(const std::string& share_name,
                                     const std::string& filter) const;
  void pass_on(group_arrivals::progress&& next);
  void route(message_ptr message, shard_position position);

  reactor& reactor_;
  shard_access& access_;
  proposer& proposer_;
  feed_client client_;
  open_queries queries_{client_};
  unlogged_publisher publisher_{access_, proposer_};
  departed_clients departed_{access_, proposer_, publisher_};
  early_claim_sender claims_{access_, proposer_, client_};
  claim_gate gate_;
  std::uint16_t claim_share_ = 0;
  repetition_filter repetitions_;
  held_acks acks_;
  connack_barrier connacks_;
  group_arrivals groups_;
  held_leases leases_;
  gap_repair repair_{access_, client_, connacks_};
  bool has_started_ = false; ///< the first summary has been delivered
  bool has_settled_ = false;
  bool has_totals_ = false;
  bool doubts_retained_ = false; ///< no `retained_presence` since `begin_at`
  /// The entry and number of the first change that the metadata lacks.
  std::pair<shard::log_index, std::uint32_t> next_metadata_{0, 0};
  shard::log_index own_index_ = 0;              ///< of this node's last entry
  shard::log_index replica_index_ = no_replica; ///< also while it is blank
  shard::time_point hands_over_until_ = shard::time_point::min();
  std::function<std::string(std::uint32_t)> node_name_;
};

} // namespace troupe::actors
