#pragma once
// `troupe ctl`: stored messages of absent clients, and durable groups.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_backlog(const boost::json::value& answer);

std::string print_groups(const boost::json::value& answer);
std::string print_group(const boost::json::value& answer);

} // namespace troupe::admin
