#pragma once
// `troupe ctl cluster`.

#include "admin/ctl/ctl_commands.hpp"
#include "cluster/members/cluster_view.hpp"

#include <chrono>

namespace troupe::admin {

ctl_answer cluster_status(server::broker& of, const boost::json::object& with);
std::string print_cluster_status(const boost::json::value& answer);

ctl_answer cluster_join(server::broker& of, const boost::json::object& with);
ctl_answer cluster_remove(server::broker& of, const boost::json::object& with);
ctl_answer cluster_transfer(server::broker& of,
                            const boost::json::object& with);
/// Asks again until what was asked for is done.
int see_to_end(const ctl_exchange& ask, const boost::json::object& with,
               bool as_json);
std::string print_cluster_change(const boost::json::value& answer);

/// @param wall_ms  now, since 1970.
boost::json::object describe(const cluster::members::cluster_view& now,
                             std::int64_t wall_ms,
                             std::chrono::milliseconds clock_differs);

} // namespace troupe::admin
