#include "cluster/members/edge_relay.hpp"

#include "cluster/members/reports.hpp"

#include <utility>

namespace troupe::cluster::members {

namespace {

/// A smaller change of the CPU use is not worth a report to every edge node.
constexpr std::uint32_t cpu_percent_step = 25;

links::letter relayed_to(links::node_id next, const relayed_message& message) {
  return {next, links::lane::bulk, channel_of(letter_kind::relayed, 0),
          encode(message)};
}

links::letter relayed_report(links::node_id from, links::node_id to,
                             const std::string& report) {
  return relayed_to(to, {from, to, channel_of(letter_kind::report, 0), report});
}

} // namespace

links::node_id edge_relay::route_to(links::node_id edge) const {
  for (const auto& [via, reached] : routes_)
    if (reached.contains(edge))
      return via;
  return links::node_id::none;
}

void edge_relay::send(std::vector<links::letter>& all) {
  {
    const std::lock_guard lock(mutex_);
    for (auto& x : all)
      if (const auto via = route_to(x.to); via != links::node_id::none)
        x = relayed_to(via, {self_, x.to, x.channel, std::move(x.bytes)});
  }
  transport_.send(all);
}

std::vector<links::node_id>
edge_relay::set_routes(links::node_id via, std::set<links::node_id> edges) {
  const std::lock_guard lock(mutex_);
  const auto before = std::exchange(routes_[via], std::move(edges));
  std::vector<links::node_id> lost;
  for (const auto edge : before)
    if (route_to(edge) == links::node_id::none)
      lost.push_back(edge);
  return lost;
}

void edge_relay::edge_connected(links::node_id edge) {
  std::vector<links::letter> letters;
  {
    const std::lock_guard lock(mutex_);
    edges_.try_emplace(edge);
    for (const auto& [other, its] : edges_)
      if (other != edge && !its.report.empty())
        letters.push_back(relayed_report(other, edge, its.report));
  }
  transport_.send(letters);
}

void edge_relay::edge_disconnected(links::node_id edge) {
  const std::lock_guard lock(mutex_);
  edges_.erase(edge);
}

void edge_relay::take_report(links::node_id edge, node_report report,
                             bool passes_on) {
  std::vector<links::letter> letters;
  {
    const std::lock_guard lock(mutex_);
    const auto found = edges_.find(edge);
    if (found == edges_.end())
      return;
    auto& its = found->second;
    its.report = encode(report);
    report.wall_ms = 0;
    report.cpu_percent /= cpu_percent_step;
    const auto before = std::exchange(its.summary, encode(report));
    if (!passes_on || before == its.summary)
      return;
    for (const auto& other : edges_)
      if (other.first != edge)
        letters.push_back(relayed_report(edge, other.first, its.report));
  }
  transport_.send(letters);
}

void edge_relay::tell_edges(letter_kind kind, const std::string& bytes) {
  std::vector<links::letter> letters;
  {
    const std::lock_guard lock(mutex_);
    letters.reserve(edges_.size());
    for (const auto& edge : edges_)
      letters.push_back(
        {edge.first, links::lane::bulk, channel_of(kind, 0), bytes});
  }
  if (!letters.empty())
    transport_.send(letters);
}

void edge_relay::pass_on(const relayed_message& message) {
  std::vector letters{relayed_to(message.to, message)};
  transport_.send(letters);
}

} // namespace troupe::cluster::members
