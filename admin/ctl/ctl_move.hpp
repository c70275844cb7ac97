#pragma once
// `troupe ctl move take`, `back` and `status`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::span<const ctl_command> ctl_move_commands();

} // namespace troupe::admin
