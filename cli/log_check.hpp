#pragma once
// Whether the log of a shard can be read and belongs to the shard's rows.

#include "shard/state/row_reads.hpp"
#include "storage/log_store.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cli {

struct log_findings {
  std::vector<std::string> problems;
  /// Whether the log has commands that the rows do not have yet.
  bool has_unapplied = false;
};

/// Reads every entry, in the format of a single node or in that of Raft.
/// @param applied  the last entry that the rows have.
/// @throws shard::record_error, storage::storage_error
log_findings check_log(const storage::log_store& log,
                       const shard::row_source& rows, std::uint16_t shard,
                       std::uint64_t applied);

} // namespace troupe::cli
