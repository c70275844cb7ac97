#include "cluster/members/leader_spread.hpp"

#include <algorithm>
#include <map>

namespace troupe::cluster::members {

bool leader_spread::is_calm(const cluster_view& now) const {
  const bool all_there =
    std::all_of(now.nodes.begin(), now.nodes.end(), [&](const auto& x) {
      return x.here || (x.up && x.link.of[0].up && x.link.of[1].up);
    });
  return all_there
         && std::all_of(
           now.shards.begin(), now.shards.end(), [&](const auto& x) {
             return x.majority && x.replicas.size() == now.nodes.size()
                    && std::all_of(x.replicas.begin(), x.replicas.end(),
                                   [&](const auto& one) {
                                     return one.follows && one.votes
                                            && one.late < how_.late;
                                   });
           });
}

std::optional<leader_spread::transfer>
leader_spread::look(const cluster_view& now, time_point at) {
  if (now.shards.empty() || !is_calm(now)) {
    if (!gave_at_ || at - *gave_at_ >= how_.settles)
      calm_since_.reset();
    return std::nullopt;
  }
  if (!calm_since_)
    calm_since_ = at;
  if (at - *calm_since_ < how_.calm)
    return std::nullopt;
  std::map<links::node_id, std::size_t> leads;
  for (const auto& x : now.nodes)
    leads[x.number] = 0;
  for (const auto& x : now.shards)
    ++leads[x.leader];
  // Of equals the first by number, which is the same for all who look.
  const auto fewer = [](const auto& a, const auto& b) {
    return a.second < b.second;
  };
  const auto most = std::max_element(leads.begin(), leads.end(), fewer);
  const auto least = std::min_element(leads.begin(), leads.end(), fewer);
  if (most->first != now.here || most->second < least->second + 2)
    return std::nullopt;
  const auto led = [&](const auto& x) { return x.leader == now.here; };
  const auto behind =
    std::find_if(now.shards.begin(), now.shards.end(),
                 [&](const auto& x) { return x.number > gave_; });
  auto its = std::find_if(behind, now.shards.end(), led);
  if (its == now.shards.end())
    its = std::find_if(now.shards.begin(), behind, led);
  calm_since_ = at - how_.calm + how_.between;
  gave_at_ = at;
  gave_ = its->number;
  return transfer{its->number, least->first};
}

} // namespace troupe::cluster::members
