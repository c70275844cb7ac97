#pragma once
// How the answers of several nodes become one.

#include "admin/ctl/ctl_commands.hpp"

#include <string>
#include <vector>

namespace troupe::admin {

/// What one node says to a question.
struct ctl_part {
  std::string node;
  bool came = true;
  ctl_answer said{}; ///< if it came
  std::string why{}; ///< it did not
};

/// All of them: rows and objects are in `data` and name their `node`; `nodes`
/// says who answered, and why others did not.
/// @param parts  this node's is the first.
/// @returns the failure of this node if nobody has an answer.
ctl_answer combine(ctl_spread how, std::vector<ctl_part>&& parts);

/// The one that has what was looked for, with its `node`; else what the last
/// part, this node's, says, and who could not be asked.
ctl_answer find_in(std::vector<ctl_part>&& parts);

/// @param answer  of one node that was chosen by name.
ctl_answer name_node(ctl_answer&& answer, const std::string& node);

/// Whether the answer of `combine` has rows of several nodes.
bool has_nodes(const boost::json::value& answer);
/// The nodes that did not answer, a line each; empty: all did.
std::string missing_in(const boost::json::value& answer);

/// As text for people, with the command's own `print`: lists as one, all else
/// a part for each node.
std::string print_nodes(const ctl_command& command,
                        const boost::json::value& answer);

} // namespace troupe::admin
