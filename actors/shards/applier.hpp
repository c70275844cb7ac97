#pragma once
// Applies a shard's entries in log order.

#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_replica.hpp"

#include <deque>
#include <utility>

namespace troupe::actors {

/// Queues committed entries, has their rows read, and applies them to the state
/// machine. A long entry takes several event loop iterations.
class applier {
public:
  applier(shard_replica& replica, proposer& proposals)
    : reactor_(replica.here()),
      replica_(replica),
      proposer_(proposals) {}

  void add_committed(shard::log_index index, const shard::entry_ptr& entry) {
    committed_.emplace_back(index, entry);
  }
  /// Takes the next committed entry, or else a pending one that needs no log.
  /// Returns null if there is none, its rows are being read, or another entry
  /// is being applied. The rows of a logged pending entry are read in advance.
  shard::entry_ptr take_ready();
  /// The disk has answered the read with `row_token::entry`.
  void rows_arrived() noexcept { awaits_rows_ = false; }

  /// Makes the result of `take_ready` the current entry.
  /// @returns false if a fence refused it, and the proposer has taken it back.
  bool begin(const shard::entry_ptr& entry);
  /// Applies commands of the current entry.
  /// @param whole  does not stop to let other work run.
  /// @returns the entry if it is finished, and else null.
  shard::entry_ptr run(bool whole);

  /// The entry that is being applied; null if there is none.
  const shard::entry_ptr& current() const noexcept { return current_; }
  /// Whether the entry that was begun last is the one that was pending here.
  bool is_own() const noexcept { return is_own_; }
  bool is_idle() const noexcept {
    return current_ == nullptr && committed_.empty();
  }
  /// Whether no entry is being applied, and none up to `index` is queued.
  bool is_done_with(shard::log_index index) const noexcept {
    return current_ == nullptr
           && (committed_.empty() || committed_.front().first > index);
  }

  /// A snapshot contains the queued entries.
  void skip_committed() noexcept { committed_.clear(); }
  /// A snapshot has replaced the state for which rows were read.
  void forget_rows() noexcept {
    awaits_rows_ = false;
    has_rows_ = nullptr;
  }

private:
  /// Whether the rows that `entry` needs are in memory. If not, they are read.
  bool has_rows(const shard::entry_ptr& entry);
  /// In a cluster, learns the shard's time from an entry.
  void keep_time(const shard::log_entry& entry);

  reactor& reactor_;
  shard_replica& replica_;
  proposer& proposer_;
  std::deque<std::pair<shard::log_index, shard::entry_ptr>> committed_;
  shard::entry_ptr current_;
  std::size_t applied_commands_ = 0; ///< of `current_`
  bool is_own_ = false;
  bool awaits_rows_ = false;
  shard::entry_ptr has_rows_;   ///< the entry whose rows are in memory
  shard::time_point rows_at_{}; ///< its time when they were read
};

} // namespace troupe::actors
