#pragma once
// `troupe ctl move check` and `move retained`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::span<const ctl_command> ctl_move_preparation_commands();

} // namespace troupe::admin
