#pragma once
// `troupe ctl cluster`.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

std::string print_cluster_status(const boost::json::value& answer);

/// Asks again until what was asked for is done.
int see_to_end(const ctl_exchange& ask, const boost::json::object& with,
               bool as_json);
std::string print_cluster_change(const boost::json::value& answer);

} // namespace troupe::admin
