#pragma once
// `troupe ctl hops` and `slow`: how long messages take, and to whom.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_hops(const boost::json::value& answer);
std::string print_slow(const boost::json::value& answer);

} // namespace troupe::admin
