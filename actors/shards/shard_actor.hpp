#pragma once
// One shard's actor, which drives the shard's parts.

#include "actors/shards/applier.hpp"
#include "actors/shards/effect_runner.hpp"
#include "actors/shards/flusher.hpp"
#include "actors/shards/forwarder.hpp"
#include "actors/shards/node_failures.hpp"
#include "actors/shards/proposer.hpp"
#include "actors/shards/session_claims.hpp"
#include "actors/shards/shard_feed.hpp"
#include "actors/shards/shard_gauges.hpp"
#include "actors/shards/shard_quota.hpp"
#include "actors/shards/shard_replica.hpp"
#include "actors/shards/snapshot_installer.hpp"
#include "actors/shards/sweeper.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Receives a shard's commands, timers and disk answers, and decides when its
/// parts may propose, apply, flush and install a snapshot.
class shard_actor final
  : public typed_pinned_actor<shard_actor, shard_interface>,
    private net::timing_wheel::timer {
public:
  shard_actor(caf::actor_config& config, reactor& on, std::uint16_t shard);
  const char* name() const override { return "shard_actor"; }
  actor_kind kind() const noexcept override { return actor_kind::shard_actor; }
  const shard::shard_state_machine& state() const noexcept {
    return replica_.state();
  }
  std::uint16_t number() const noexcept { return replica_.number(); }
  /// The client of this node that has the session; nobody: none.
  client_ref owner_of(const std::string& client_id) const {
    return claims_.owner_of(client_id);
  }

  /// Takes the state that `from` has of this shard, and logs there from now
  /// on. Once, before the reactors run; any thread.
  /// @throws storage::storage_error, cluster::record_error
  void recover(node_storage& from);
  /// As soon as it leads, tells the state that the node has started, and other
  /// shards what they may not have. Before there are clients.
  void begin();
  /// The log's store has the shard's entries up to `index`.
  void appended(shard::log_index index);
  /// What the shard asked its disk for.
  void answered(shard::disk_finds&& found);
  /// The state database has what was flushed up to `index`, for good.
  void stored(shard::log_index index);
  /// Likewise, and nobody copies the databases now.
  void trim(shard::log_index up_to);

  // For a log that has other replicas (`environment::make_log`):
  node_storage& disk() const noexcept { return *replica_.storage(); }
  shard_feed& feed() noexcept { return feed_; }
  bool is_led_here() const noexcept { return replica_.log().leads(); }
  /// Where it is led: claims that wait for an owner whose node is silent get
  /// what is committed.
  void serve_without(const std::function<bool(shard::node_life)>& is_silent);
  /// What members had on nodes that have ended goes to others as soon as it is
  /// known that they have not taken it for good.
  void settle_ended_lives();
  /// On the leader, sends forwarded commands again that stay unconfirmed.
  void retry_outbox();
  /// On the leader, logs any change in which nodes shared groups should avoid.
  void mark_slow_nodes(const std::vector<std::uint32_t>& numbers);
  /// @param name_of  returns the name of the node with that number.
  void name_nodes_by(std::function<std::string(std::uint32_t)> name_of) {
    failures_.name_nodes_by(std::move(name_of));
  }
  /// @param trims  is told up to where the log is not needed here any more.
  void trim_by(std::function<void(shard::log_index up_to)> trims) {
    trims_ = std::move(trims);
  }
  /// The shard's state as of `index` takes the place of what is here. Nothing
  /// is applied meanwhile, and then what is behind `index`.
  /// @param rows  all of them; those of other keys are deleted.
  /// @param taken  is called before anything else is done with the new state.
  void replace(shard::log_index index,
               std::shared_ptr<std::vector<storage::row>> rows,
               std::function<void()> taken);

  // For the backup of a cluster (`backup_cut`):
  /// Proposes no new entry until `resume_proposals`, or for `limit` at most.
  void pause_proposals(std::chrono::milliseconds limit);
  void resume_proposals();
  /// Hands all applied entries to the state database, and returns the index of
  /// the last one. Returns nullopt while a snapshot replaces the state.
  std::optional<shard::log_index> flush_applied();
  void read_index(const shard::replicated_log::read_done& done);

  /// Calls `then` when `state` has every entry that this node's clients may
  /// have heard of by now. In a cluster, the feed can be ahead of the replica.
  void when_replica_is_level(std::function<void()> then);

  /// Whether commands wait to be committed or applied.
  bool busy() const noexcept {
    return proposer_.pending() != nullptr || proposer_.has_commands()
           || !applier_.is_idle() || claims_.has_waiting() || to_begin_
           || installer_.is_active() || consumer_.is_busy();
  }
  /// Writes what changed to the state database.
  void flush();
  /// Looks for what can be cleaned away, and for whom the rest is kept.
  void sweep_soon();
  /// Takes commands, each once: they are moved out of the batch.
  void handle(const command_batch_ptr& in);
  /// Tries again to propose what the reactor's `proposal_pacer` has held back.
  void propose_held_commands();

private:
  /// It is armed while proposals are paused.
  struct pause_timer final : net::timing_wheel::timer {
    explicit pause_timer(shard_actor& x) : actor(x) {}
    void on_timer() override { actor.resume_proposals(); }
    shard_actor& actor;
  };

  void on_end() override;
  void on_timer() override;
  void arm();

  /// Whether everything that was committed is applied.
  bool is_caught_up() const noexcept {
    return applier_.is_idle() && !installer_.is_active();
  }
  /// Whether this node proposes what is due, knowing all that came before.
  bool leads() const noexcept { return is_caught_up() && is_led_here(); }
  void propose();
  void begin_now();
  void committed(shard::log_index index, const shard::entry_ptr& entry);
  void lost(const shard::entry_ptr& entry);
  void apply_next();
  void apply_ready();
  /// Goes on with what the feed has delivered or asked for.
  void feed_advanced();
  /// Continues the current entry, in later iterations too if it is long.
  /// @param whole  finishes it now.
  void apply_some(bool whole);
  void finish_entry(const shard::log_entry& entry);
  void flush_if_due();
  void release_rows_if_due();
  void update_gauges() { gauges_.update(state(), here().numbers()); }

  shard_replica replica_;
  shard_quota quota_{replica_};
  proposer proposer_{replica_, quota_};
  applier applier_{replica_, proposer_};
  session_claims claims_{replica_, proposer_};
  forwarder forwarder_{replica_};
  node_failures failures_{replica_, proposer_};
  feed_consumer consumer_{replica_, proposer_};
  feed_source source_{replica_, applier_};
  shard_feed feed_{*this, replica_, source_, consumer_,
                   [this] { feed_advanced(); }};
  effect_runner effects_{replica_,   proposer_, applier_, claims_,
                         forwarder_, failures_, source_,  consumer_};
  flusher flusher_{replica_};
  sweeper sweeper_{replica_};
  snapshot_installer installer_{*this, replica_, flusher_, effects_};
  shard_gauges gauges_;
  pause_timer pause_{*this};
  std::function<void(shard::log_index)> trims_;
  bool to_begin_ = false; ///< `begin` was called, and waits for its chance
  bool led_ = true;       ///< it has led since its log began this term
};

} // namespace troupe::actors
