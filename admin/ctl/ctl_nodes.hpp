#pragma once
// Prints the merged replies of several nodes.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/node_replies.hpp"

#include <string>

namespace troupe::admin {

/// The nodes that did not answer, a line each; empty: all did.
std::string missing_in(const boost::json::value& answer);

/// As text for people, with the command's own `print`: lists as one, all else
/// a part for each node.
std::string print_nodes(const ctl_command& command,
                        const boost::json::value& answer);

} // namespace troupe::admin
