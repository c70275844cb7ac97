#include "server/process/start_wait.hpp"

#include <algorithm>

namespace troupe::server {

std::string waits_for(const std::vector<node_in_reach>& nodes,
                      std::size_t voters) {
  std::string has;
  std::string missing;
  for (const auto& x : nodes) {
    auto& to = x.reached ? has : missing;
    to += (to.empty() ? "" : ", ") + x.name;
    if (!x.reached && !x.why.empty())
      to += " (" + x.why + ')';
  }
  const auto reached = static_cast<std::size_t>(std::count_if(
    nodes.begin(), nodes.end(), [](const auto& x) { return x.reached; }));
  return (2 * (reached + 1) > voters
            ? "getting ready with the other nodes: connected to "
            : "waiting for a quorum: connected to ")
         + (has.empty() ? "no other node" : has)
         + (missing.empty() ? "" : "; cannot reach " + missing);
}

} // namespace troupe::server
