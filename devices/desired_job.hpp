#pragma once
// Compares shadows with the desired state that a job sets.
//
// Every replica calls these functions, so a change of a result needs a cluster
// version.

#include "devices/execution.hpp"
#include "devices/shadow.hpp"

#include <string>
#include <string_view>

namespace troupe::devices {

/// The shadow update that sets these desired values.
std::string desired_request(std::string_view desired);

/// Why a shadow has refused a request.
std::string refusal_text(const shadow_result& refused);

/// Returns `succeeded` if the device has reported the values, `in_progress` if
/// they are still desired, and otherwise `canceled`. Keys that the job removes
/// do not count.
/// @param current  null: the shadow is deleted.
execution_status desired_status(std::string_view desired,
                                const shadow* current);

} // namespace troupe::devices
