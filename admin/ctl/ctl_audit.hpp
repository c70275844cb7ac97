#pragma once
// The commands below `troupe ctl audit`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::span<const ctl_command> ctl_audit_commands();

} // namespace troupe::admin
