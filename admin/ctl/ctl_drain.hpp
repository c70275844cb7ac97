#pragma once
// `troupe ctl cluster drain`, `rebalance` and `progress`.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/cluster/drain.hpp"

namespace troupe::admin {

/// These return the operation that starts or cancels the work, or the one that
/// shows its progress while `--wait` polls.
base::result<operation> translate_drain(const boost::json::object& with);
base::result<operation> translate_rebalance(const boost::json::object& with);
inline constexpr ctl_handler drain_handler{&ops::drain_node::traits,
                                           &translate_drain};
inline constexpr ctl_handler rebalance_handler{&ops::rebalance_clients::traits,
                                               &translate_rebalance};

/// Sends the command, and with `--wait` shows the progress until the end.
int follow_drain(const ctl_exchange& ask, const boost::json::object& with,
                 bool as_json);
/// Prints the status of one node or of all nodes.
std::string print_drain(const boost::json::value& answer);

} // namespace troupe::admin
