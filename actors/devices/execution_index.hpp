#pragma once
// Reads the index of a job's executions as if all cancellations were stored.

#include "actors/devices/device_store.hpp"

#include <set>

namespace troupe::actors {

/// Returns the job's devices by status and name. It blocks.
/// @param statuses  empty: all.
base::result<device_page<std::string>>
scan_by_status(device_shared& node, const std::string& job,
               const std::set<devices::execution_status>& statuses,
               const std::string& after, std::size_t limit);

} // namespace troupe::actors
