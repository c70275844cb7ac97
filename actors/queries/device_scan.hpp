#pragma once
// Merges a replica's memory and disk into the answers about devices.
//
// Each class copies what it needs of the state machine when it is made. Its
// `finish` may then run once on any thread, with null if `needs_disk` is false
// or the node has no disk.

#include "actors/queries/shard_query.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

class device_value_lookup {
public:
  device_value_lookup(const shard::shard_state_machine& state,
                      const device_values_query& query);
  bool needs_disk() const noexcept { return !stored_.empty(); }
  device_values finish(const shard::shard_reader* disk);

private:
  device_values found_;
  /// The keys that are not in memory, with their places in `found_`.
  std::vector<std::pair<std::size_t, std::string>> stored_;
};

class device_row_scan {
public:
  device_row_scan(const shard::shard_state_machine& state,
                  device_scan_query query);
  static bool needs_disk() noexcept { return true; }
  device_row_page finish(const shard::shard_reader* disk);

private:
  // These return false if the page ends.
  bool add(std::string_view key, std::string_view value);
  bool add_resident_before(std::string_view key);
  bool add_stored(std::string_view key, std::string_view value);
  void read_disk(const shard::shard_reader& disk);

  device_scan_query query_;
  /// By key; a row without a value is deleted, whatever the disk has.
  std::vector<std::pair<std::string, std::optional<std::string>>> resident_;
  std::size_t next_resident_ = 0;
  /// If it is not empty, `resident_` is complete only up to this key.
  std::string last_key_;
  device_row_page page_;
  std::size_t bytes_ = 0;
};

/// A hold may be listed twice, or after its end. A shard that has had a device
/// lists only dotted names, because the others were copied before the first
/// kind was created.
class answer_hold_scan {
public:
  answer_hold_scan(const shard::shard_state_machine& state,
                   const answer_holds_query& query);
  static bool needs_disk() noexcept { return true; }
  answer_hold_page finish(const shard::shard_reader* disk);

private:
  std::size_t shard_count_;
  bool only_dotted_;
  std::string after_; ///< a key of the family `filter`
  answer_hold_page page_;
};

} // namespace troupe::actors
