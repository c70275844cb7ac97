#pragma once
// The file `conflict` marks data whose committed entries the cluster has lost.
// It moves into the folder that is set aside, and keeps the alarm raised.

#include "server/monitoring/health_rules.hpp"

#include <filesystem>

namespace troupe::server {

inline constexpr auto conflict_file_name = "conflict";

/// Returns `history_conflict`, which is active while a folder of the data
/// directory has that file.
health_rules::finding conflict_alarm(const std::filesystem::path& directory);

} // namespace troupe::server
