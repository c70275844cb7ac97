#pragma once
// What every node has of a shard, with or without a replica.

#include "actors/queries/shard_totals.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/shard_clock.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

namespace troupe::actors {

class node_storage;

inline shard_counts counts_of(const shard::shard_state_machine& state) {
  return {state.retained_count(), state.delayed_count(), state.offline_count(),
          state.stored_count()};
}

/// Owns a shard's clock and the log that this node proposes to. All parts of a
/// `shard_actor` refer to it. Belongs to its reactor.
class shard_access {
public:
  /// `set_log` must follow before any other use.
  shard_access(reactor& on, std::uint16_t shard)
    : reactor_(on),
      shard_(shard),
      life_(on.shared().options.life) {
    if (on.dials().shards == 1)
      keys_before_split_ = on.dials().topic_keys;
  }

  reactor& here() const noexcept { return reactor_; }
  std::uint16_t number() const noexcept { return shard_; }
  /// The incarnation of this node.
  shard::node_life life() const noexcept { return life_; }
  bool clustered() const noexcept { return life_ != shard::node_life::alone; }

  /// Is set if the node has started with only this shard. A replica then takes
  /// a later layout from its own rows, and not from the node's options.
  const std::optional<protocol::topic_keys>&
  keys_before_split() const noexcept {
    return keys_before_split_;
  }

  shard::replicated_log& log() const noexcept { return *log_; }
  void set_log(std::unique_ptr<shard::replicated_log> to) {
    log_ = std::move(to);
  }
  /// Null if the node keeps everything in memory.
  node_storage* storage() const noexcept { return storage_; }
  void set_storage(node_storage& to) noexcept { storage_ = &to; }

  /// The state of the local replica, or an empty one if there is no replica.
  const shard::shard_state_machine& state() const noexcept {
    return state_ != nullptr ? *state_ : empty_state();
  }
  /// Null if there is no replica. A single node always has one.
  shard::shard_state_machine* local_state() const noexcept { return state_; }
  void set_local_state(shard::shard_state_machine* to) noexcept { state_ = to; }

  /// What the leader has announced last. There is none on a single node.
  const std::optional<shard_totals>& totals() const noexcept { return totals_; }
  void set_totals(const shard_totals& to) {
    const bool had_full = totals_ && !totals_->full_filters.empty();
    if (had_full == to.full_filters.empty())
      reactor_.shared().shards_with_full_filters += had_full ? -1 : 1;
    totals_ = to;
  }
  shard_counts counts() const {
    return totals_ ? totals_->counts : counts_of(state());
  }

  /// The shard's current time.
  shard::time_point time() const;
  shard_clock& clock() noexcept { return clock_; }

private:
  static const shard::shard_state_machine& empty_state() noexcept;

  reactor& reactor_;
  std::uint16_t shard_;
  shard::node_life life_;
  std::unique_ptr<shard::replicated_log> log_;
  node_storage* storage_ = nullptr;
  shard::shard_state_machine* state_ = nullptr;
  std::optional<shard_totals> totals_;
  shard_clock clock_;
  std::optional<protocol::topic_keys> keys_before_split_;
};

} // namespace troupe::actors
