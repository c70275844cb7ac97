#pragma once
// `troupe ctl cluster shards`, `replicas` and `leader-zones`.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/cluster/replica_placement.hpp"

namespace troupe::admin {

base::result<ops::set_replicas> read_replicas(const boost::json::object& with);
base::result<ops::set_leader_zones>
read_leader_zones(const boost::json::object& with);

/// The state of the placement, the warnings and the moves, as lines.
std::string print_moves(const boost::json::object& summary,
                        const boost::json::array& warnings);
/// A table of the zones after an empty line, or nothing if there is no zone.
std::string print_zones(const boost::json::object& reply);
/// `a, b, c` for an array of names.
std::string print_node_names(const boost::json::value& names);
std::string print_placement(const boost::json::value& answer);

} // namespace troupe::admin
