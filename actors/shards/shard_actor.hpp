#pragma once
// One shard's actor, which every node has.

#include "actors/queries/shard_query.hpp"
#include "actors/shards/backup/backup_port.hpp"
#include "actors/shards/proposer.hpp"
#include "actors/shards/replica_eraser.hpp"
#include "actors/shards/shard_access.hpp"
#include "actors/shards/shard_gauges.hpp"
#include "actors/shards/shard_path.hpp"
#include "actors/shards/shard_quota.hpp"
#include "storage/state_store.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::actors {

class feed_consumer;
class feed_path;
class held_work;
class replica_driver;
class shard_feed;

/// Proposes the commands of this node's clients, and delivers what the shard
/// answers. Where the node stores the shard, it also has a `replica_driver`. In
/// a cluster, a replica may come and go while the node runs.
class shard_actor final
  : public typed_pinned_actor<shard_actor, shard_interface,
                              pinned_on<reactor>> {
public:
  shard_actor(caf::actor_config& config, reactor& on, std::uint16_t shard);
  ~shard_actor() override;
  const char* name() const override { return "shard_actor"; }
  actor_kind kind() const noexcept override { return actor_kind::shard_actor; }
  std::uint16_t number() const noexcept { return access_.number(); }

  /// Null if this node has no replica, not even a blank one.
  replica_driver* replica() const noexcept { return replica_.get(); }
  /// Whether this node has a replica with rows.
  bool has_replica() const noexcept {
    return here().shared().locations.is_local(number());
  }
  /// It is empty without a replica.
  const shard::shard_state_machine& state() const noexcept {
    return access_.state();
  }
  /// The client of this node that has the session; nobody: none.
  client_ref owner_of(const std::string& client_id) const {
    return path_->owner_of(client_id);
  }

  /// Takes the replica that `from` has of this shard, if any, and logs there
  /// from now on. Once, before the reactors run; any thread.
  /// @throws storage::storage_error, cluster::record_error
  void recover(node_storage& from);
  /// As soon as it can, tells the shard that the node has started, and other
  /// shards what they may not have. Before there are clients.
  void begin();
  /// For a shard that a split is making: it only gathers until `inherit`.
  void await_split() noexcept { phase_ = phase::recovered; }
  /// Does what `recover` and `begin` do, on the running reactor.
  void inherit(node_storage& from, const inherited_shard& how,
               std::function<void()> begun);
  /// Calls `then` when this node has no rows from before the split any more.
  void after_division(std::function<void()> then);
  /// Call when that may have come.
  void review_division();
  /// Takes commands, each once: they are moved out of the batch.
  void handle(const command_batch_ptr& in);
  /// Proposes the gathered commands, unless something holds them back.
  void propose();
  /// Tries again to propose what the reactor's `proposal_pacer` has held back.
  void propose_held_commands();
  /// Whether commands wait to be committed or applied.
  bool busy() const noexcept;
  void update_gauges() {
    gauges_.update(access_, here().numbers());
    gauges_.update(access_, here().shared().tenants);
  }
  /// Has the leader or this node's replica answer; see `ask_shard`.
  void ask(shard_query query, freshness wanted,
           std::chrono::milliseconds timeout, query_callback done);

  // For the disk. Without a replica, these do nothing.
  /// The log's store has the shard's entries up to `index`.
  void appended(shard::log_index index);
  /// What the shard asked its disk for.
  void answered(shard::disk_finds&& found);
  /// The state database has what was flushed up to `index`, for good.
  void stored(shard::log_index index);
  /// Likewise, and nobody copies the databases now.
  void trim(shard::log_index up_to);
  /// Writes what changed to the state database.
  void flush();
  /// Looks for what can be cleaned away, and for whom the rest is kept.
  void sweep_soon();

  // For a log that has other replicas (`environment::make_log`):
  node_storage& disk() const noexcept { return *access_.storage(); }
  /// A single node has neither a feed nor a consumer.
  shard_feed& feed() const noexcept;
  feed_consumer& consumer() const noexcept;
  /// The latest incarnation of each node that the feed has reported.
  const std::vector<shard::node_life>& incarnations() const noexcept {
    return proposer_.incarnations();
  }
  bool is_led_here() const noexcept { return access_.log().leads(); }
  std::uint64_t term() const noexcept { return access_.log().term(); }
  /// Opens a blank replica. There must be none.
  /// @returns false while the previous one is being deleted.
  bool open_replica();
  /// Frees the replica, and deletes its log and rows. The log must have given
  /// up its part of the replica, and no snapshot may be being installed.
  void close_replica();
  /// The shard's state as of `index` takes the place of the replica's. Nothing
  /// is applied meanwhile, and then what is behind `index`.
  /// @param rows  all of them; those of other keys are deleted.
  /// @param taken  is called before anything else is done with the new state.
  void replace(shard::log_index index,
               std::shared_ptr<std::vector<storage::row>> rows,
               std::function<void()> taken);

  // For a split (`node_switch`):
  bool has_begun() const noexcept { return phase_ != phase::recovered; }
  const shard_clock& clock() noexcept { return access_.clock(); }
  /// Holds all that is addressed by the new map, until `release_work`.
  void hold_work();
  /// Null unless it does so.
  held_work* held() const noexcept { return held_.get(); }
  /// Whether all other commands and reads of this node are finished.
  bool is_drained() const noexcept;
  void divide_clients(std::span<split_share> to) { path_->divide(to); }
  /// @param fences_all  no held publish of a connection may be proposed.
  void release_work(split_share& share, bool fences_all);

  // For the backup of a cluster (`backup_cut`):
  backup_port& backup() noexcept { return backup_; }
  /// Proposes no new entry until `resume_proposals`, or for `limit` at most.
  void pause_proposals(std::chrono::milliseconds limit);
  void resume_proposals();
  /// Hands all applied entries to the state database, and returns the index of
  /// the last one. Returns nullopt without a replica, or while a snapshot
  /// replaces the state.
  std::optional<shard::log_index> flush_applied();
  void read_index(const shard::replicated_log::read_done& reply);

private:
  enum class phase : std::uint8_t {
    recovered, ///< nothing is proposed before `begin`
    beginning, ///< `begin` was called, and waits for its chance
    running,
  };
  /// It is armed while proposals are paused.
  struct pause_timer final : net::timing_wheel::timer {
    explicit pause_timer(shard_actor& x) : actor(x) {}
    void on_timer() override { actor.resume_proposals(); }
    shard_actor& actor;
  };

  void on_end() override;
  void make_replica();
  void open_log(std::optional<inherited_shard> inherited);
  void begin_now();
  void lost(const shard::entry_ptr& entry);
  /// Goes on with what the feed has delivered or asked for.
  void feed_advanced();
  bool may_answer_locally(freshness wanted) const;

  shard_access access_;
  shard_quota quota_{access_};
  shard_gauges gauges_;
  proposer proposer_{access_, quota_};
  std::unique_ptr<shard_path> path_;
  feed_path* feed_path_ = nullptr; ///< `path_`, in a cluster
  std::unique_ptr<replica_driver> replica_;
  std::unique_ptr<held_work> held_;
  replica_eraser eraser_{access_};
  backup_port backup_{*this};
  pause_timer pause_{*this};
  std::function<void()> after_division_;
  phase phase_ = phase::running;
};

/// Spawns the actor of the next shard. No reactor may run meanwhile.
shard_actor& add_shard_actor(shared_state& node);

} // namespace troupe::actors
