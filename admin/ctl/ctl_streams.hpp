#pragma once
// The commands below `troupe ctl stream`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::span<const ctl_command> ctl_stream_commands();

} // namespace troupe::admin
