#pragma once
// The `where` of a job's target, which is stricter than that of a search.

#include "base/result.hpp"
#include "devices/device.hpp"

#include <string>
#include <vector>

namespace troupe::actors {
struct device_shared;
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// Refuses what a search refuses, and also the conditions with which a slip
/// would select all devices. It blocks.
base::result<void> check_job_condition(actors::shared_state& node,
                                       const std::string& where,
                                       const std::string& tenant);

/// The `device_hub::condition_filter`.
base::result<void> keep_matching_devices(actors::device_shared& node,
                                         const std::string& where,
                                         std::vector<devices::device>& rows);

} // namespace troupe::admin
