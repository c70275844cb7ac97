#pragma once
// Chooses the messages of a shard's next object.

#include "rules/sinks/archive/archive_note.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace troupe::rules::sinks {

/// Finds the objects that the clusters from which this one was restored have
/// written of one shard.
class inherited_objects {
public:
  inherited_objects(const archive_context& context, std::uint16_t shard)
    : context_(context),
      shard_(shard) {}

  /// The last message of the object that has this one, or 0 if there is none.
  base::result<std::uint64_t> last_with(std::uint64_t sequence,
                                        std::int64_t timestamp_ms);

private:
  base::result<void> list(std::int64_t timestamp_ms);

  const archive_context& context_;
  const std::uint16_t shard_;
  std::set<std::string> listed_; ///< prefixes
  std::int64_t listed_period_ms_ = -1;
  std::map<std::uint64_t, std::uint64_t> last_by_first_;
};

/// Counts the waiting messages, but keeps none and evaluates none.
class range_finder {
public:
  /// @param after  the last sequence that is archived.
  range_finder(const archive_context& context, std::uint16_t shard,
               std::uint64_t after)
    : context_(context),
      inherited_(context, shard),
      scanned_{shard, after} {}

  /// Reads one page. A range that is full then has to be taken.
  base::result<void> scan(const shard_port::waiting_limits& limits);
  /// Whether `scan` has to be called again even if no message arrives.
  bool is_behind() const { return is_behind_; }
  /// Whether the range is full, or has waited long enough.
  bool is_due(const shard_port::waiting_limits& limits) const;
  /// Whether an object of another cluster has the range already.
  bool is_inherited() const { return is_inherited_; }
  /// Its `first` is 0 while it is empty.
  const message_range& range() const { return range_; }
  std::uint64_t scanned() const { return scanned_.after; }

private:
  const archive_context& context_;
  inherited_objects inherited_;
  shard_port::place scanned_;
  message_range range_;
  std::uint64_t bytes_ = 0;
  protocol::time_point first_received_at_{};
  protocol::time_point period_ends_at_{};
  std::int64_t period_end_ms_ = 0; ///< Unix time
  bool is_behind_ = true;
  bool is_closed_ = false;
  bool is_inherited_ = false;
};

} // namespace troupe::rules::sinks
