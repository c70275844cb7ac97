#pragma once
// The file with a standby node's recovery point. A node that restarts without
// its active site cannot measure that point again.

#include "base/result.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>

namespace troupe::server {

/// Returns milliseconds since 1970, or nothing if the data directory has no
/// such file, or a malformed one.
/// @throws std::filesystem::filesystem_error  if the file cannot be read.
std::optional<std::int64_t>
read_recovery_point(const std::filesystem::path& directory);

/// Writes and syncs the file, or removes it if there is no point.
base::result<void> write_recovery_point(const std::filesystem::path& directory,
                                        std::optional<std::int64_t> point_ms);

} // namespace troupe::server
