#pragma once
// The commands below `troupe ctl site`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::span<const ctl_command> ctl_site_commands();

} // namespace troupe::admin
