#pragma once
// Reads `$delayed` messages from a replica.

#include "actors/queries/shard_query.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <map>
#include <optional>
#include <vector>

namespace troupe::actors {

inline shard::time_point due_time(const delayed_position& at,
                                  const shard::time_base& times) {
  return times.from_stored(at.due_ms) + at.fraction;
}

/// Makes one page of delayed messages from the timers in memory and on the
/// disk.
class delayed_scan {
public:
  /// Copies what the page may need of the timers in memory.
  delayed_scan(const shard::shard_state_machine& state, delayed_query query,
               const shard::time_base& times);

  bool needs_disk() const noexcept { return rows_.size() < total_; }
  /// Call it once, on any thread. @param disk  null if it is not needed.
  delayed_page finish(const shard::shard_reader* disk);

private:
  shard::timer_key first_key() const;
  delayed_position position_of(const shard::timer_key& key) const;
  void add_stored(const shard::shard_reader& disk);

  delayed_query query_;
  shard::time_base times_;
  std::size_t total_;
  std::map<shard::timer_key, protocol::message_ptr> rows_;
  std::vector<shard::timer_key> removed_; ///< the disk may still have them
  /// From this key on, `rows_` may have gaps.
  std::optional<shard::timer_key> end_;
};

} // namespace troupe::actors
