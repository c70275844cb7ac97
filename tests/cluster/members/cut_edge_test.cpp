// What an edge node and the storing nodes decide when a link between them
// fails.
#include "cluster/members/leader_balancer.hpp"
#include "cluster/members/leader_reach.hpp"
#include "tests/cluster/members/view_support.hpp"

#include <boost/test/unit_test.hpp>

#include <set>
#include <utility>

BOOST_AUTO_TEST_SUITE(cut_edge_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::cluster::links::node_id;

namespace {

constexpr std::uint64_t edge = 4;
using directions = std::set<std::pair<std::uint64_t, std::uint64_t>>;

/// Three storing nodes and an edge node report in turns, and decide.
struct reporting_nodes : troupe::test::seen_cluster {
  reporting_nodes() {
    for (std::uint64_t node = 1; node <= edge; ++node)
      heard.emplace_back(node_id{node});
    run(3);
  }

  void run(int seconds) {
    for (int i = 0; i < seconds; ++i)
      for (std::uint64_t node = 1; node <= edge; ++node) {
        now += 250ms;
        if (node == dead)
          continue;
        report(node);
        decide(node);
      }
  }

  void report(std::uint64_t from) {
    auto own = from == edge ? node_report{} : report_of(from);
    own.hears = heard[from - 1].heard_of(now);
    for (auto& replica : own.replicas)
      replica.term += transfers;
    for (std::uint64_t to = 1; to <= edge; ++to)
      if (!cut.contains({from, to}))
        heard[to - 1].take(node_id{from}, node_report{own}, now, wall);
  }

  void decide(std::uint64_t node) {
    cluster_view seen;
    seen.here = node_id{node};
    for (std::uint64_t other = 1; other <= edge; ++other) {
      auto& entry = seen.nodes.emplace_back();
      entry.number = node_id{other};
      entry.is_edge = other == edge;
      for (auto& lane : entry.link.of)
        lane.up = !cut.contains({other, node});
    }
    heard[node - 1].describe(seen, now);
    if (node == edge) {
      lacks_since = reach.look(seen, now);
      has_lacked |= lacks_since.has_value();
    } else if (may_transfer) {
      for (const auto& next : balancers[node].plan(seen, now).transfers) {
        leaders[next.shard] = static_cast<std::uint64_t>(next.to);
        ++transfers;
      }
    }
  }

  directions cut;
  std::uint64_t dead = 0;
  bool may_transfer = true;
  std::vector<troupe::cluster::members::reports> heard;
  std::map<std::uint64_t, leader_balancer> balancers;
  leader_reach reach;
  unsigned transfers = 0;
  std::optional<time_point> lacks_since;
  bool has_lacked = false;
};

std::vector<directions> cuts_of_node_2() {
  return {directions{{2, edge}, {edge, 2}}, directions{{2, edge}},
          directions{{edge, 2}}};
}

} // namespace

BOOST_AUTO_TEST_CASE(a_node_leads_nothing_while_it_is_cut_from_an_edge) {
  for (const auto& cut : cuts_of_node_2()) {
    reporting_nodes all;
    all.cut = cut;
    all.run(6);
    BOOST_TEST(std::count(all.leaders.begin(), all.leaders.end(), 2U) == 0);
    BOOST_TEST(!all.lacks_since.has_value());
    all.run(60);
    BOOST_TEST(all.transfers == 2U);
    all.cut.clear();
    all.run(60);
    BOOST_TEST(std::count(all.leaders.begin(), all.leaders.end(), 2U) == 2);
  }
}

BOOST_AUTO_TEST_CASE(an_edge_counts_from_the_cut_if_the_leader_stays) {
  for (const auto& cut : cuts_of_node_2()) {
    reporting_nodes all;
    all.may_transfer = false;
    all.cut = cut;
    const auto cut_at = all.now;
    all.run(6);
    const auto since = all.lacks_since.value();
    BOOST_TEST((since <= cut_at && since >= cut_at - 2s));
    all.cut.clear();
    all.run(2);
    BOOST_TEST(!all.lacks_since.has_value());
  }
}

BOOST_AUTO_TEST_CASE(a_dead_node_is_no_cut_link) {
  for (std::uint64_t node = 1; node <= edge; ++node) {
    reporting_nodes all;
    all.dead = node;
    all.run(30); // not even if nobody takes its shards
    all.dead = 0;
    all.run(10);
    BOOST_TEST((!all.has_lacked && all.transfers == 0U));
  }
}

BOOST_AUTO_TEST_CASE(a_cut_between_storing_nodes_goes_before_that_of_an_edge) {
  reporting_nodes all;
  all.cut = {{2, edge}, {edge, 2}, {1, 3}, {3, 1}};
  all.run(30);
  BOOST_TEST((all.lacks_since.has_value() && all.transfers == 0U));
}

BOOST_AUTO_TEST_SUITE_END()
