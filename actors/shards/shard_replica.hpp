#pragma once
// This node's copy of one shard.

#include "actors/routing/reactor.hpp"
#include "actors/shards/shard_clock.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::actors {

class node_storage;

/// The values of `shard::row_wants::token`, which tell who asked for rows.
namespace row_token {
inline constexpr std::uint64_t state_machine = 0;
inline constexpr std::uint64_t entry = 1;
inline constexpr std::uint64_t claims = 2;
} // namespace row_token

/// Owns a shard's state machine, log and clock, and reads its rows from the
/// disk. All other parts of a `shard_actor` work on it. Belongs to its reactor.
class shard_replica {
public:
  /// `set_state` and `set_log` must follow before any other use.
  shard_replica(reactor& on, std::uint16_t shard)
    : reactor_(on),
      shard_(shard),
      life_(on.shared().options.life) {}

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

  shard::replicated_log& log() const noexcept { return *log_; }
  void set_log(std::unique_ptr<shard::replicated_log> to) {
    log_ = std::move(to);
  }
  /// The last entry that is applied, or is being applied.
  shard::log_index applied() const noexcept { return applied_; }
  void set_applied(shard::log_index index) noexcept { applied_ = index; }

  /// Loads the resident rows and begins the replay, during which effects reach
  /// neither clients nor other shards.
  /// @throws storage::storage_error, cluster::record_error
  void load(node_storage& from);
  /// On a single node, applies the entries that follow the loaded state.
  /// @throws storage::storage_error, cluster::record_error
  void replay_log();
  void end_replay() noexcept { replaying_ = false; }
  bool is_replaying() const noexcept { return replaying_; }
  /// Whether this node speaks for the shard: it forwards commands to other
  /// shards, proposes what is due, and counts what must be counted once.
  bool acts() const noexcept {
    return !replaying_ && (!clustered() || log_->leads());
  }

  /// The shard's current time.
  shard::time_point time() const;
  shard_clock& clock() noexcept { return clock_; }

  /// Null if the node keeps everything in memory.
  node_storage* storage() const noexcept { return storage_; }
  /// Asks the disk. The result goes to `shard_actor::answered`.
  void read(shard::disk_wants&& what);
  void read_finished() noexcept { --open_reads_; }
  bool has_open_reads() const noexcept { return open_reads_ != 0; }

private:
  reactor& reactor_;
  std::uint16_t shard_;
  bool replaying_ = false;
  shard::node_life life_;
  std::unique_ptr<shard::shard_state_machine> state_;
  std::unique_ptr<shard::replicated_log> log_;
  node_storage* storage_ = nullptr;
  shard::log_index applied_ = 0;
  std::size_t open_reads_ = 0;
  shard_clock clock_;
};

} // namespace troupe::actors
