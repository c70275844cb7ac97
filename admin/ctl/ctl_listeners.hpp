#pragma once
// `troupe ctl`: listeners.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_listeners(const boost::json::value& answer);
std::string print_listener(const boost::json::value& answer);

} // namespace troupe::admin
