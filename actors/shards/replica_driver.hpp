#pragma once
// The part of a shard's actor that exists only where the shard is stored.

#include "actors/shards/applier.hpp"
#include "actors/shards/effect_runner.hpp"
#include "actors/shards/expiry_pacer.hpp"
#include "actors/shards/flusher.hpp"
#include "actors/shards/forwarder.hpp"
#include "actors/shards/node_failures.hpp"
#include "actors/shards/query_runner.hpp"
#include "actors/shards/retained_indexer.hpp"
#include "actors/shards/shard_path.hpp"
#include "actors/shards/shard_replica.hpp"
#include "actors/shards/shard_splitter.hpp"
#include "actors/shards/snapshot_installer.hpp"
#include "actors/shards/sweeper.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

class shard_actor;

/// Owns a replica and the parts that work on it, and decides when they apply,
/// flush, sweep and install a snapshot. Belongs to its reactor.
class replica_driver final : private net::timing_wheel::timer {
public:
  /// The replica is empty. All arguments outlive it.
  replica_driver(shard_actor& owner, shard_access& access, shard_quota& quota,
                 proposer& proposals, shard_path& path);

  const shard_replica& replica() const noexcept { return replica_; }
  query_runner& queries() noexcept { return queries_; }

  /// Loads the stored state. A single node also replays its log.
  /// @throws storage::storage_error, cluster::record_error
  void load(bool replays_log);
  /// Loads the rows that a split has given the shard, on another thread.
  void load_inherited(std::function<void()> loaded);
  /// Whether the cut of a split was applied since the node's start.
  bool has_made_cut() const noexcept { return has_made_cut_; }
  void forward_again() { forwarder_.forward_again(); }
  /// Ends the replay, resends the outbox and starts the intervals.
  void start();
  /// The actor ends.
  void stop() noexcept {
    net::timing_wheel::disarm(*this);
    forwarder_.stop();
    indexer_.stop();
  }

  /// Whether everything that was committed is applied.
  bool is_caught_up() const noexcept {
    return applier_.is_idle() && !is_held_up();
  }
  /// See `node_storage::is_stalled`. Nothing should wait for this replica then.
  bool is_stalled() const noexcept;
  /// Whether this node proposes what is due, knowing all that earlier leaders
  /// have committed.
  bool leads() const noexcept {
    return (replica_.clustered() ? applier_.is_in_latest_term()
                                 : applier_.is_idle())
           && !is_held_up() && replica_.log().leads();
  }
  /// Whether a snapshot or a split is replacing the rows.
  bool is_installing() const noexcept {
    return installer_.is_active() || splitter_.is_active();
  }
  /// Adds what a new leader has to propose first.
  /// @param begins  the entry is the first one since the node's start.
  /// @returns false if the proposal has to wait for this replica.
  bool prepare_proposal(bool begins);

  void committed(shard::log_index index, const shard::entry_ptr& entry);
  /// Applies what is ready, and lets the output send its effects.
  void apply_next();
  void apply_ready();
  /// Sets the timer to what is due next.
  void arm();

  // The `shard_actor` methods of the same names describe these.
  void answered(shard::disk_finds&& found);
  void stored(shard::log_index index);
  void trim(shard::log_index up_to);
  void flush();
  std::optional<shard::log_index> flush_applied();
  void sweep_soon();
  void replace(shard::log_index index,
               std::shared_ptr<std::vector<storage::row>> rows,
               std::function<void()> taken);

  // For a log that has other replicas:
  /// On the leader, gives the committed state to claims that wait for an owner
  /// whose node is silent.
  void serve_without(const std::function<bool(shard::node_life)>& is_silent,
                     const std::set<std::uint32_t>& refusing);
  /// Frees the shared messages of dead nodes, once all shards have said which
  /// of them their sessions have taken for good.
  void settle_ended_lives();
  /// On the leader, sends forwarded commands again that stay unconfirmed.
  void retry_outbox();
  /// On the leader, logs any change in which nodes shared groups should avoid.
  void mark_slow_nodes(const std::vector<std::uint32_t>& numbers);
  /// @param trims  is told up to where the log is not needed here any more.
  void trim_by(std::function<void(shard::log_index up_to)> trims) {
    trims_ = std::move(trims);
  }

private:
  /// Whether the state waits for a snapshot or for its division.
  bool is_held_up() const noexcept {
    return installer_.is_active() || replica_.state().awaits_division();
  }
  void on_timer() override;
  /// Continues the current entry, in later iterations too if it is long.
  /// @param whole  finishes it now.
  void apply_some(bool whole);
  void resume_applying();
  void finish_entry(const shard::log_entry& entry);
  void pass_overdue_time();
  /// When the next timer is due that `expiry_` does not pace, in node time.
  shard::time_point next_timer();
  /// Proposes the timers of that scope.
  void pass_time(shard::time_command::scope wanted);
  /// When this node is to propose the next step of expiry, in its own time.
  shard::time_point next_expiry();
  void follow_expiry(const shard::log_entry& entry);
  /// Has the rows divided soon, if the state awaits that. @returns whether so.
  bool divides();
  void divide();
  void flush_if_due();
  void release_rows_if_due();

  shard_actor& owner_;
  shard_quota& quota_;
  proposer& proposer_;
  shard_replica replica_;
  applier applier_{replica_, proposer_};
  query_runner queries_{replica_, [this] { output_->send(); }};
  std::unique_ptr<effect_output> output_;
  forwarder forwarder_{replica_, *output_};
  node_failures failures_{replica_, proposer_};
  effect_runner effects_{replica_, proposer_, forwarder_, *output_};
  flusher flusher_{replica_};
  sweeper sweeper_{replica_};
  retained_indexer indexer_{replica_};
  expiry_pacer expiry_;
  snapshot_installer installer_;
  shard_splitter splitter_;
  std::function<void(shard::log_index)> trims_;
  shard::time_point next_time_check_{}; ///< of `pass_overdue_time`
  shard::time_point next_gate_review_{};
  bool has_made_cut_ = false;
  bool led_ = true; ///< it has led since its log began this term
};

} // namespace troupe::actors
