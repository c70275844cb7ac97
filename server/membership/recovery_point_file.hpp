#pragma once
// The file with a standby node's recovery point. A node that restarts without
// its active site cannot measure that point again.

#include "base/result.hpp"
#include "cluster/members/site_copies.hpp"

#include <filesystem>
#include <optional>

namespace troupe::server {

/// Returns nothing if the data directory has no such file, or a malformed one.
/// @throws std::filesystem::filesystem_error  if the file cannot be read.
std::optional<cluster::members::copy_position>
read_recovery_point(const std::filesystem::path& directory);

/// Writes and syncs the file, or removes it if there is no point.
base::result<void> write_recovery_point(
  const std::filesystem::path& directory,
  const std::optional<cluster::members::copy_position>& position);

} // namespace troupe::server
