#include "server/upgrade/raise_policy.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <vector>

namespace troupe::server {

bool raise_policy::may_open(std::span<const raise_peer> peers,
                            bool has_started_peer) const {
  if (format_ >= base::oldest_cluster_version || has_started_peer)
    return true;
  if (role_ == role::edge)
    return false;
  const bool counts_all = role_ == role::standby;
  const auto others = std::ranges::count_if(peers, [&](const raise_peer& peer) {
    return peer.runs == raise_peer::program::current
           && (counts_all || peer.is_in_own_site);
  });
  return 2 * (static_cast<std::size_t>(others) + 1)
         > (counts_all ? std::max(peers.size() + 1, voters_) : voters_);
}

std::string raise_policy::explain(std::span<const raise_peer> peers) const {
  assert(format_ < base::oldest_cluster_version);
  auto state = fmt::format(
    "this node has data of cluster version {}, and serves once a majority of "
    "the nodes runs this program and has raised the data to version {}",
    format_, base::oldest_cluster_version);
  std::vector<std::string_view> earlier;
  for (const auto& peer : peers)
    if (peer.runs == raise_peer::program::earlier)
      earlier.push_back(peer.name);
  if (earlier.empty())
    return state;
  return fmt::format("{}. An earlier program runs on {}. Either put the "
                     "previous program back on this node, run all nodes with "
                     "{} and without cluster.max_version, and run troupe ctl "
                     "cluster finalize; or stop all "
                     "nodes, and start them with this program",
                     state, fmt::join(earlier, ", "), base::last_release);
}

} // namespace troupe::server
