#pragma once
// What a start finds of a replica's log.

#include "cluster/raft/log_history.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::storage {
class log_store;
}

namespace troupe::cluster {

struct raft_options;

struct found_log {
  log_history history; ///< up to what is applied
  shard::log_index last = 0;
  std::uint64_t term = 0;
  std::string for_core;        ///< as `openReplica` in `replica.go` reads it
  std::vector<log_mark> marks; ///< of applied entries, every few megabytes
};

/// Reads the log of a shard, and mends what a crash left half done: a state
/// that was installed, or that of a single node, takes the place of a log that
/// does not lead to it. Blocks on the disk.
/// @throws storage_error, record_error  the log cannot be read, or is not that
///         of the state.
found_log find_log(const raft_options& options, storage::log_store& store);

} // namespace troupe::cluster
