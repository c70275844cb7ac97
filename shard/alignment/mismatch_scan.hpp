#pragma once
// Finds the references between shards that do not hold, and their repairs.

#include "devices/catalog.hpp"
#include "devices/device.hpp"
#include "shard/alignment/mismatch_report.hpp"
#include "shard/state/row_reads.hpp"
#include "shard/state/shared_records.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::shard {

/// Interprets the metadata records that belong to higher layers.
struct metadata_readers {
  /// Returns the subscriptions that a record requires. Empty: none does.
  std::function<std::vector<hold_command>(const std::string& key,
                                          const shared_record& record)>
    holds_of{};
  /// Returns the shards' copy of a kind. Empty: no kind has a schema.
  std::function<devices::kind_policy(const devices::device_kind& kind,
                                     const shared_records::table& records)>
    policy_of{};
};

struct mismatch_scan_options {
  std::uint16_t shards = 0;
  protocol::topic_keys topic_keys{};
  bool in_cluster = true; ///< false: the rows are those of a single node
  time_base times{time_point{}, 0};
  std::int64_t wall_ms = 0; ///< the time of the repairs
  metadata_readers readers{};
  /// One pass over the sessions covers topic shards until the names of their
  /// filters take this much memory.
  std::size_t filter_bytes_max = std::size_t{128} << 20;
};

/// Takes the repairs. This base class ignores them.
class repair_target {
public:
  virtual ~repair_target() = default;
  /// The commands for one shard have to be applied in their order, now or
  /// later.
  virtual void apply(std::uint16_t /*shard*/, command&& /*repair*/) {}
  /// The rows have to be written atomically, and before the call returns.
  virtual void write(std::uint16_t /*shard*/,
                     std::vector<storage::row>&& /*rows*/) {}
};

/// Makes the topic shards follow the sessions, and all shards follow the
/// cluster metadata. Commands that wait in an outbox do no harm: they are
/// applied later, and lead to the same state. It blocks on the disk.
/// @param rows  has every shard.
/// @throws record_error, and what `rows`, the readers and `repairs` throw
mismatch_report find_mismatches(const row_source& rows,
                                const mismatch_scan_options& options,
                                repair_target& repairs);

} // namespace troupe::shard
