#pragma once
// `troupe ctl`: messages that programs have fetched over HTTP.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/clients/groups.hpp"

namespace troupe::admin {

base::result<ops::settle_leases>
read_settlement(const boost::json::object& with);
std::string print_settled(const boost::json::value& answer);

} // namespace troupe::admin
