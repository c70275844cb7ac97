#pragma once
// One page of the filters for which a shard stores messages.

#include "actors/queries/shard_query.hpp"
#include "base/first_rows.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::actors {

/// Merges the filters in memory with the two sorted ranges on the disk.
class filter_scan {
public:
  /// Copies what the page may need of the rows in memory.
  filter_scan(const shard::shard_state_machine& state,
              const filters_query& query);

  static bool needs_disk() noexcept { return true; }
  /// Call it once, on any thread. @param disk  null if there is none.
  filter_page finish(const shard::shard_reader* disk);

private:
  struct counted_filter {
    shard::filter_row row{};
    bool is_resident = false; ///< the disk's row is outdated
  };

  void add_stored(const shard::shard_reader& disk, bool by_topic);
  void subtract_sinks(const shard::shard_reader& disk);

  std::string after_;
  std::size_t limit_;
  base::first_rows<counted_filter> found_;
};

} // namespace troupe::actors
