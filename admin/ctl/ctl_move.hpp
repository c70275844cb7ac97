#pragma once
// `troupe ctl move take`, `back` and `status`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

inline constexpr ctl_argument groups_option{
  "--groups", "groups",
  "EMQX's shared groups, separated by commas, which it does not show for a "
  "filter that begins with a slash"};

std::span<const ctl_command> ctl_move_commands();

} // namespace troupe::admin
