#pragma once
// `troupe ctl top`: busy clients and topics.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_top(const boost::json::value& answer);
/// Asks again and again, until the user ends it.
int watch_top(const ctl_exchange& ask, const boost::json::object& with,
              bool as_json);

} // namespace troupe::admin
