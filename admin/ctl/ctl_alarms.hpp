#pragma once
// `troupe ctl alarms`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_alarms(const boost::json::value& answer);

inline constexpr ctl_argument alarms_arguments[] = {
  {"--history", "history", "List the ended alarms of all nodes instead",
   ctl_argument::kind::flag},
};

} // namespace troupe::admin
