#pragma once
// `troupe ctl`: the node as a whole.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

ctl_answer status(admin_service& service, const boost::json::object& with);
std::string print_status(const boost::json::value& answer);

ctl_answer metrics(admin_service& service, const boost::json::object& with);
std::string print_metrics(const boost::json::value& answer);

ctl_answer backup(actors::node& of, const boost::json::object& with);
std::string print_backup(const boost::json::value& answer);

} // namespace troupe::admin
