#pragma once
// A replica's end of its shard's feed.

#include "actors/claims/claim_budget.hpp"
#include "actors/feed/feed_server.hpp"
#include "actors/shards/applier.hpp"
#include "actors/shards/early_claim_granter.hpp"
#include "actors/shards/query_runner.hpp"
#include "actors/shards/relay_source.hpp"
#include "actors/shards/shard_replica.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace troupe::actors {

/// Records the effects of each entry in the window, and answers the reads of
/// attached nodes. What it records depends on the log alone, so all replicas
/// record the same.
class feed_source {
public:
  feed_source(shard_replica& replica, applier& entries, query_runner& queries);

  feed_server& server() noexcept { return server_; }
  relay_source& relay() noexcept { return relay_; }
  early_claim_granter& claims() noexcept { return claims_; }
  claim_budget& budget() noexcept { return budget_; }
  /// The replica has a state from its disk or from a snapshot.
  void state_loaded();
  /// Ends all attachments, so that the nodes repeat their reads.
  void close_streams();

  /// Call after `applier::begin`, for entries of the log.
  void begin_entry(shard::log_entry& entry);
  void end_entry(const shard::log_entry& entry);

  // Between those two:
  bool is_own_entry() const noexcept { return proposer_ == replica_.life(); }
  void add(shard::node_life to, feed_item&& what);
  void add_for_proposer(feed_item&& what);
  void add_copy(const message_ptr& message, shard_position position);
  void add_grant(client_ref who, const std::string& client_id,
                 const shard::claim_granted& what);
  metadata_change add_metadata_change(const std::string& key,
                                      const shard::shared_record* record);
  void note_forward(std::uint16_t to, const shard::forward_command& x);
  /// It ignores the calls that the loading of a state makes.
  void retained_changed(int by);

  /// Answers the new reads, queues them in the applier, or has the leader's
  /// term proven first. Call it after `relay_source::run`.
  void begin_reads();
  /// @param who  as `begin_reads` has put it into the read.
  void answer_read(client_ref who, client_event&& page);

  /// On the leader, has the streams send the shard's totals if they changed.
  /// @param is_tick  also looks at those that may be a moment late.
  void announce_totals(bool is_tick);

private:
  std::vector<feed_item> summarize(shard::node_life of, bool is_gap) const;
  void note_incarnations();
  bool needs_proof(const feed_query& query) const;
  /// @param index  barriers are answered after this entry.
  void serve(std::vector<node_read>&& reads, shard::log_index index);

  shard_replica& replica_;
  applier& applier_;
  query_runner& queries_;
  feed_server server_;
  relay_source relay_{replica_, applier_, server_};
  early_claim_granter claims_{replica_, server_, relay_};
  claim_budget budget_;
  /// Reads by the round that they wait for, in `readers_term_`.
  std::multimap<std::uint64_t, node_read> readers_;
  std::uint64_t readers_term_ = 0;
  std::vector<shard::node_life> lives_; ///< as the window has reported them
  shard::log_index groups_seen_at_ = 0; ///< by `announce_totals`
  /// The state's `sessions_revision` at the last `announce_totals`.
  std::pair<std::uint64_t, std::uint64_t> sessions_seen_{};
  // Of the open entry:
  shard::node_life proposer_ = shard::node_life::alone;
  std::uint32_t metadata_changes_ = 0;
};

} // namespace troupe::actors
