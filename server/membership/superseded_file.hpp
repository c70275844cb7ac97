#pragma once
// The file that keeps a superseded node from serving after a restart.

#include "base/result.hpp"

#include <filesystem>
#include <string>

namespace troupe::server {

/// Returns the node or the connector that reported the recovery, or an empty
/// name if the data directory has no such file.
/// @throws std::filesystem::filesystem_error  if the file cannot be read.
std::string read_superseded(const std::filesystem::path& directory);

/// Writes and syncs the file.
base::result<void> write_superseded(const std::filesystem::path& directory,
                                    const std::string& by);

/// @throws std::filesystem::filesystem_error
void remove_superseded(const std::filesystem::path& directory);

} // namespace troupe::server
