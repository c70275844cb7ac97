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

  struct of_schedule {
    std::int64_t period_ms = 0;       ///< 0: this node has no schedule
    std::int64_t last_started_ms = 0; ///< Unix time of the last success, or 0
    std::uint32_t failures = 0;       ///< since that success
    std::uint64_t kept = 0;
    std::uint64_t discarded = 0;
  };
  of_schedule schedule{};
};

} // namespace troupe::server
