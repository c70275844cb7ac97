#pragma once
// This node's copy of one shard.

#include "actors/shards/shard_access.hpp"

#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::actors {

/// The values of `shard::row_wants::token`, which tell who asked for rows.
namespace row_token {
inline constexpr std::uint64_t state_machine = 0;
inline constexpr std::uint64_t entry = 1;
inline constexpr std::uint64_t claims = 2;
} // namespace row_token

/// Owns a replica's state machine, and reads its rows from the disk. All other
/// parts of a `replica_driver` work on it. Belongs to its reactor.
class shard_replica {
public:
  /// `set_state` must follow before any other use.
  explicit shard_replica(shard_access& access)
    : access_(access),
      reactor_(access.here()),
      shard_(access.number()),
      life_(access.life()) {}
  ~shard_replica() { access_.set_local_state(nullptr); }
  shard_replica(const shard_replica&) = delete;
  shard_replica& operator=(const shard_replica&) = delete;

  reactor& here() const noexcept { return reactor_; }
  std::uint16_t number() const noexcept { return shard_; }
  /// The incarnation of this node.
  shard::node_life life() const noexcept { return life_; }
  bool clustered() const noexcept { return life_ != shard::node_life::alone; }

  shard::shard_state_machine& state() noexcept { return *state_; }
  const shard::shard_state_machine& state() const noexcept { return *state_; }
  /// An empty state machine with the node's current settings.
  std::unique_ptr<shard::shard_state_machine>
  make_state(shard::shard_effects& effects) const;
  void set_state(std::unique_ptr<shard::shard_state_machine> to);

  shard::replicated_log& log() const noexcept { return access_.log(); }
  /// The last entry that is applied, or is being applied.
  shard::log_index applied() const noexcept { return applied_; }
  void set_applied(shard::log_index index) noexcept { applied_ = index; }

  /// Loads the resident rows and begins the replay, during which effects reach
  /// neither clients nor other shards.
  /// @throws storage::storage_error, cluster::record_error
  void load();
  /// On a single node, applies the entries that follow the loaded state.
  /// @throws storage::storage_error, cluster::record_error
  void replay_log();
  void end_replay() noexcept { replaying_ = false; }
  bool is_replaying() const noexcept { return replaying_; }
  /// Whether this node speaks for the shard: it forwards commands to other
  /// shards, proposes what is due, and counts what must be counted once.
  bool acts() const noexcept {
    return !replaying_ && (!clustered() || log().leads());
  }

  /// The shard's current time.
  shard::time_point time() const { return access_.time(); }
  shard_clock& clock() noexcept { return access_.clock(); }
  /// The leader's counts, which a lagging replica may not have reached.
  shard_counts leader_counts() const { return access_.counts(); }

  /// Null if the node keeps everything in memory.
  node_storage* storage() const noexcept { return access_.storage(); }
  /// Asks the disk. The result goes to `shard_actor::answered`.
  void read(shard::disk_wants&& what);
  void read_finished() noexcept { --open_reads_; }
  std::size_t open_reads() const noexcept { return open_reads_; }

private:
  shard_access& access_;
  reactor& reactor_;
  std::uint16_t shard_;
  bool replaying_ = false;
  shard::node_life life_;
  std::unique_ptr<shard::shard_state_machine> state_;
  shard::log_index applied_ = 0;
  std::size_t open_reads_ = 0;
};

} // namespace troupe::actors
