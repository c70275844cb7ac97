#pragma once
// The file that says how far the cluster's time is behind the nodes' clocks.
// Without it, a start of all nodes would take that lag for downtime.

#include "base/result.hpp"

#include <chrono>
#include <filesystem>

namespace troupe::server {

/// Returns 0 if the data directory has no such file, or a malformed one.
/// @throws std::filesystem::filesystem_error  if the file cannot be read.
std::chrono::milliseconds
read_clock_lag(const std::filesystem::path& directory);

/// Writes and syncs the file.
base::result<void> write_clock_lag(const std::filesystem::path& directory,
                                   std::chrono::milliseconds lag);

} // namespace troupe::server
