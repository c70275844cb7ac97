#pragma once
// Applies a shard's entries in log order.

#include "actors/shards/proposer.hpp"
#include "actors/shards/shard_replica.hpp"

#include <deque>
#include <vector>

namespace troupe::actors {

/// Queues committed entries, has their rows read, and applies them to the state
/// machine. A long entry takes several event loop iterations.
class applier {
public:
  applier(shard_replica& replica, proposer& proposals)
    : reactor_(replica.here()),
      replica_(replica),
      proposer_(proposals) {}

  /// The entry passes most queued reads, which then see a later state.
  void add_committed(shard::log_index index, const shard::entry_ptr& entry);
  /// The last entry that the log has reported; 0 before the first one.
  shard::log_index last_committed() const noexcept { return last_committed_; }
  /// In a cluster, queues reads behind the entries that are committed by now.
  void add_reads(std::vector<shard::command>&& reads);
  /// Takes the next queued entry. Returns null if there is none, its rows are
  /// being read, or another entry is being applied. A single node also takes a
  /// pending entry that needs no log, and reads the rows of a logged one in
  /// advance.
  shard::entry_ptr take_ready();
  /// The disk has answered the read with `row_token::entry`.
  void rows_arrived() noexcept { awaits_rows_ = false; }

  /// Makes the result of `take_ready` the current entry.
  void begin(const shard::entry_ptr& entry);
  /// Applies commands of the current entry.
  /// @param whole  does not stop to let other work run.
  /// @returns the entry if it is finished, and else null.
  shard::entry_ptr run(bool whole);

  /// The entry that is being applied; null if there is none.
  const shard::entry_ptr& current() const noexcept { return current_; }
  /// Within an effect: the command that has it.
  const shard::command& current_command() const noexcept {
    return current_->commands[applied_commands_];
  }
  // Of the entry that was begun last:
  /// Whether this incarnation of the node has proposed it.
  bool is_own() const noexcept { return is_own_; }
  /// Whether it comes from `add_reads`, and not from the log.
  bool is_reads() const noexcept { return is_reads_; }
  /// See `shard::shard_state_machine::begin_entry`.
  bool counts() const noexcept { return counts_; }

  bool is_idle() const noexcept {
    return current_ == nullptr && queue_.empty();
  }
  // Under a steady load, some entry always waits for its rows, so the applier
  // is never idle. Whatever has to happen regularly asks these two instead.
  /// Whether it is between two entries, and all queued ones are of the term of
  /// the last applied one.
  bool is_in_latest_term() const noexcept {
    return current_ == nullptr && queued_terms_ == 0;
  }
  /// Whether no entry relies on rows that were found or requested for it.
  bool needs_no_rows() const noexcept {
    return is_idle()
           || (current_ == nullptr && !awaits_rows_ && has_rows_ == nullptr);
  }

  /// A snapshot contains the queued entries.
  void skip_committed() noexcept {
    queue_.clear();
    queued_terms_ = committed_end_ = 0;
  }
  /// A snapshot has replaced the state for which rows were read.
  void forget_rows() noexcept {
    awaits_rows_ = false;
    has_rows_ = nullptr;
  }

private:
  struct queued_entry {
    shard::log_index index; ///< 0: reads
    shard::entry_ptr entry;
  };

  /// Whether the rows that `entry` needs are in memory. If not, they are read.
  bool has_rows(const shard::entry_ptr& entry);
  void want_rows_of_later_entries(shard::row_wants& wants);

  reactor& reactor_;
  shard_replica& replica_;
  proposer& proposer_;
  std::deque<queued_entry> queue_;
  std::size_t queued_terms_ = 0;  ///< entries without commands in `queue_`
  std::size_t committed_end_ = 0; ///< From here on, `queue_` has only reads.
  shard::log_index last_committed_ = 0;
  shard::entry_ptr current_;
  std::size_t applied_commands_ = 0; ///< of `current_`
  bool is_own_ = false;
  bool is_reads_ = false;
  bool counts_ = true;
  bool awaits_rows_ = false;
  shard::entry_ptr has_rows_;   ///< the entry whose rows are in memory
  shard::time_point rows_at_{}; ///< its time when they were read
};

} // namespace troupe::actors
