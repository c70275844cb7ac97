#pragma once
// Answers a query from one replica's memory and disk.

#include "actors/queries/shard_query.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <functional>
#include <variant>
#include <vector>

namespace troupe::actors {

/// Completes an answer with the replica's stored rows. It owns all that it
/// needs of the state machine, so it may run on any thread. Call it once.
/// @throws storage::storage_error, shard::record_error
using disk_lookup = std::function<shard_answer(const shard::shard_reader&)>;

struct replica_view {
  const shard::shard_state_machine& state;
  std::uint16_t shard;
  const shard::time_base& times;
  shard::time_point now; ///< the shard's time
  bool has_disk;
  std::uint64_t free_bytes = 0; ///< only for a `stream_usage_query`
  /// The filters over their quota now, ascending. Only for a `backlogs_query`.
  std::vector<std::uint32_t> full_filters{};
};

/// Reads the rows in memory, which are newer than those on the disk. It returns
/// the answer if they are enough.
std::variant<shard_answer, disk_lookup> begin_query(const replica_view& replica,
                                                    const shard_query& query);

/// See `shard_totals`. It goes through all groups.
bool has_event_group(const shard::shard_state_machine& state);

/// The time base of a node without storage.
inline constexpr shard::time_base unstored_times{shard::time_point{}, 0};

} // namespace troupe::actors
