#pragma once
// What the metrics report about backups.

#include <cstdint>

namespace troupe::server {

struct backup_stats {
  // On this node, since it started:
  bool running = false;
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;
  // Of the last successful backup on any node; 0 if there was none:
  std::int64_t last_finished_ms = 0; ///< Unix time
  std::int64_t last_pause_ms = 0;
  std::uint64_t last_bytes = 0;
};

} // namespace troupe::server
