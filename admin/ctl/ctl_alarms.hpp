#pragma once
// `troupe ctl alarms`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

/// For the API it also forgets those that are over (`with.forget`), or ends the
/// one named `with.end`.
ctl_answer alarms(server::broker& of, const boost::json::object& with);
std::string print_alarms(const boost::json::value& answer);

inline constexpr ctl_argument alarms_arguments[] = {
  {"--history", "history", "Those that are over, the newest first",
   ctl_argument::kind::flag},
};

} // namespace troupe::admin
