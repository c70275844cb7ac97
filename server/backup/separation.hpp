#pragma once
// Separates restored or recovered data from the cluster that it came from,
// which may still run, and may have gone on since.

#include "actors/options/node_options.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>

namespace troupe::server {

enum class separation_kind : std::uint8_t {
  restore,
  drill,
  recovery, ///< of a member's data; a drill stays a drill
};

struct separation_report {
  std::size_t paused_jobs = 0;
  std::size_t waiting_sources = 0;
  bool is_drill = false;
  std::string adoption{}; ///< the text of an `adoption_report`

  /// Whole lines for the operator; empty if there is nothing to tell.
  std::string text() const;
};

/// Exists in the data directory from `begin_separation` until `separate` ends.
inline constexpr const char* separation_file_name = "restoring";

/// Keeps brokers from starting on the directory.
/// @throws std::system_error
void begin_separation(const std::filesystem::path& directory);
/// @throws storage::storage_error  a separation has begun and has not ended.
void refuse_unfinished_separation(const std::filesystem::path& directory);

/// Makes the data that of a new writer, pauses its jobs, withdraws their
/// approvals, and lets its sources wait. No node runs meanwhile, so none ever
/// acts on the data without these changes. Blocks on the disk.
/// @param options  of a single node, with the data's shards and topic keys.
/// @param new_keys  if not null, restored data adopts these topic keys.
/// @throws storage::storage_error, shard::record_error, and what
/// `adopt_topic_keys` throws
separation_report separate(actors::node_options options, separation_kind kind,
                           const protocol::topic_keys* new_keys = nullptr);

} // namespace troupe::server
