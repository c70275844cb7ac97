#include "cluster/members/status_exchange.hpp"

#include "base/wall_time.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::cluster::members {

using std::chrono::steady_clock;

status_exchange::status_exchange(const member_options& options,
                                 const node_roster& roster, post& transport,
                                 edge_relay& relay, questions& asked)
  : options_(options),
    roster_(roster),
    transport_(transport),
    relay_(relay),
    questions_(asked),
    started_ms_(base::wall_ms()),
    reports_(options.own.node) {}

// ---- sending ---------------------------------------------------------------

void status_exchange::publish(node_report own) {
  own.version = options_.version;
  own.started_ms = started_ms_;
  own.wall_ms = base::wall_ms();
  {
    const std::lock_guard lock(mutex_);
    own.hears = reports_.heard_of(steady_clock::now());
    own.cpu_percent = measure_cpu();
  }
  broadcast(letter_kind::report, encode(own), !options_.own.is_edge);
  const std::lock_guard lock(mutex_);
  reports_.take(options_.own.node, std::move(own), steady_clock::now(),
                base::wall_ms());
}

std::uint32_t status_exchange::measure_cpu() {
  const auto now = steady_clock::now();
  const std::chrono::duration<double> passed = now - cpu_measured_at_;
  if (passed >= std::chrono::milliseconds{1'500}) { // every second report
    const auto before = std::exchange(cpu_time_, std::clock());
    const auto used = static_cast<double>(cpu_time_ - before) / CLOCKS_PER_SEC;
    cpu_percent_ =
      static_cast<std::uint32_t>(std::lround(100 * used / passed.count()));
    cpu_measured_at_ = now;
  }
  return cpu_percent_;
}

void status_exchange::broadcast(letter_kind kind, const std::string& bytes,
                                bool to_edges) {
  std::vector<links::letter> letters;
  for (const auto& x : roster_.nodes())
    if (x.number != options_.own.node
        && (to_edges || !roster_.is_edge(x.number)))
      letters.push_back(
        {x.number, links::lane::consensus, channel_of(kind, 0), bytes});
  transport_.send(letters);
}

// ---- receiving -------------------------------------------------------------

void status_exchange::take(links::node_id from, bool is_edge,
                           node_report&& report) {
  if (options_.own.is_edge && !is_edge)
    follow_routes(from, roster_.is_standby(from) ? std::vector<links::node_id>{}
                                                 // It may be slow.
                                                 : report.hears);
  else if (!options_.own.is_edge && is_edge)
    relay_.take_report(from, report, is_first_heard(report));
  const std::lock_guard lock(mutex_);
  reports_.take(from, std::move(report), steady_clock::now(), base::wall_ms());
}

bool status_exchange::is_first_heard(const node_report& report) const {
  const auto first = std::find_if(
    report.hears.begin(), report.hears.end(), [this](links::node_id x) {
      return !roster_.is_edge(x) && !roster_.is_standby(x);
    });
  return first == report.hears.end() || *first == options_.own.node;
}

void status_exchange::follow_routes(links::node_id via,
                                    const std::vector<links::node_id>& hears) {
  std::set<links::node_id> edges;
  for (const auto node : hears)
    if (node != options_.own.node && roster_.is_edge(node))
      edges.insert(node);
  for (const auto lost : relay_.set_routes(via, edges)) {
    questions_.down(lost);
    forget(lost);
  }
  for (const auto edge : edges)
    questions_.up(edge);
  const std::lock_guard lock(mutex_);
  for (const auto edge : edges)
    reports_.renew(edge, steady_clock::now());
}

void status_exchange::link_changed(links::node_id peer, bool is_edge,
                                   bool is_up) {
  if (is_up) {
    questions_.up(peer);
    if (is_edge)
      relay_.edge_connected(peer);
    return;
  }
  questions_.down(peer);
  if (is_edge) { // nobody dials it, so no refused connection will say more
    relay_.edge_disconnected(peer);
    forget(peer);
  } else if (options_.own.is_edge) {
    follow_routes(peer, {});
  }
}

void status_exchange::forget(links::node_id peer) {
  const std::lock_guard lock(mutex_);
  reports_.forget(peer);
}

void status_exchange::count_refusal(links::node_id peer,
                                    const links::ending& why) {
  if (!links::is_refusal(why.why))
    return;
  const std::lock_guard lock(mutex_);
  ++refusals_[peer];
}

// ---- the view --------------------------------------------------------------

void status_exchange::describe(
  cluster_view& view, const std::vector<links::peer_status>& links_now) const {
  const auto& own = options_.own;
  view.here = own.node;
  for (const auto& x : roster_.nodes()) {
    auto& its = view.nodes.emplace_back();
    its.number = x.number;
    its.name = x.name;
    its.is_edge = roster_.is_edge(x.number);
    if (!its.is_edge)
      its.address = x.address;
    for (const auto& one : links_now)
      if (one.node == x.number)
        its.link = one;
    its.starts = x.number == own.node ? own.incarnation : its.link.incarnation;
    its.resting = roster_.is_resting(x.number, its.starts);
  }
  if (own.is_edge && view.find(own.node) == nullptr) { // it is still entering
    auto& its = view.nodes.emplace_back();
    its.number = own.node;
    its.name = own.node_name;
    its.is_edge = true;
    its.starts = own.incarnation;
  }
  std::sort(view.nodes.begin(), view.nodes.end(),
            [](const auto& a, const auto& b) { return a.number < b.number; });
  const std::lock_guard lock(mutex_);
  for (auto& x : view.nodes)
    if (const auto found = refusals_.find(x.number); found != refusals_.end())
      x.refusals = found->second;
  reports_.describe(view, steady_clock::now());
  for (auto& x : view.nodes) // a storing node stands in for the link
    if (own.is_edge && x.is_edge && !x.here)
      for (auto& lane : x.link.of)
        lane.up = x.up;
}

} // namespace troupe::cluster::members
