#pragma once
// `troupe ctl`: the node as a whole.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_status(const boost::json::value& answer);

std::string print_metrics(const boost::json::value& answer);

} // namespace troupe::admin
