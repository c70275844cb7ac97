#pragma once
// The commands of `troupe ctl` for devices, shadows, jobs and firmware files.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::span<const ctl_command> ctl_device_commands();

} // namespace troupe::admin
