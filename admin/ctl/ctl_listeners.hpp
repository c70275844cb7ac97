#pragma once
// `troupe ctl`: listeners.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

ctl_answer listeners_list(server::broker& of, const boost::json::object& with);
std::string print_listeners(const boost::json::value& answer);
ctl_answer listeners_start(server::broker& of, const boost::json::object& with);
ctl_answer listeners_stop(server::broker& of, const boost::json::object& with);
std::string print_listener(const boost::json::value& answer);

} // namespace troupe::admin
