// Which shards a node hands to other leaders.
#include "cluster/members/leader_balancer.hpp"
#include "tests/cluster/members/view_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(leader_balancer_test)

using troupe::cluster::links::node_id;
using troupe::cluster::members::leader_balancer;
using troupe::test::seen_cluster;

namespace {

/// Returns the view of node 1 when all nodes hear each other.
auto connected_view(const seen_cluster& nodes) {
  auto view = nodes.view();
  for (auto& node : view.nodes)
    for (const auto& other : view.nodes)
      if (other.number != node.number)
        node.says.hears.push_back(other.number);
  return view;
}

} // namespace

BOOST_AUTO_TEST_CASE(an_excluded_node_hands_its_shards_to_nodes_that_may_lead) {
  seen_cluster nodes;
  nodes.pass();
  auto view = nodes.view();
  view.nodes[0].resting = true;
  view.nodes[1].resting = true;
  leader_balancer balancer;
  const auto plan = balancer.plan(view, nodes.now);
  BOOST_REQUIRE(plan.transfers.size() == 2U);
  for (const auto& transfer : plan.transfers) {
    BOOST_TEST(nodes.leaders[transfer.shard] == 1U);
    BOOST_CHECK(transfer.to == node_id{3});
  }
  BOOST_TEST(!plan.message.empty());
  BOOST_TEST(balancer.plan(view, nodes.now).message.empty());
}

BOOST_AUTO_TEST_CASE(a_drained_node_prefers_leaders_that_edge_nodes_reach) {
  seen_cluster nodes;
  nodes.pass();
  auto view = nodes.view();
  view.nodes[0].says.draining = true;
  auto& edge = view.nodes.emplace_back();
  edge.number = node_id{1'001};
  edge.up = edge.is_edge = true;
  edge.says.hears = {node_id{1}, node_id{2}};
  const auto plan = leader_balancer{}.plan(view, nodes.now);
  BOOST_REQUIRE(plan.transfers.size() == 2U);
  for (const auto& transfer : plan.transfers)
    BOOST_CHECK(transfer.to == node_id{2});
  edge.says.hears = {node_id{1}};
  BOOST_TEST(leader_balancer{}.plan(view, nodes.now).transfers.size() == 2U);
}

BOOST_AUTO_TEST_CASE(an_excluded_node_keeps_its_shards_if_no_other_may_lead) {
  seen_cluster nodes;
  nodes.up[2] = false;
  nodes.pass();
  auto view = nodes.view();
  view.nodes[0].resting = true;
  view.nodes[1].resting = true;
  BOOST_TEST(leader_balancer{}.plan(view, nodes.now).transfers.empty());
}

BOOST_AUTO_TEST_CASE(an_excluded_node_gets_no_shards_until_it_may_lead_again) {
  seen_cluster nodes;
  nodes.leaders = {1, 1, 1, 2, 2, 2};
  leader_balancer balancer;
  const auto transfers_to_third = [&](bool resting) {
    std::size_t count = 0;
    for (int second = 0; second < 20; ++second) {
      nodes.pass();
      auto view = connected_view(nodes);
      view.nodes[2].resting = resting;
      for (const auto& transfer : balancer.plan(view, nodes.now).transfers)
        count += transfer.to == node_id{3} ? 1 : 0;
    }
    return count;
  };
  BOOST_TEST(transfers_to_third(true) == 0U);
  BOOST_TEST(transfers_to_third(false) > 0U);
}

BOOST_AUTO_TEST_CASE(leadership_is_not_spread_while_a_link_is_cut) {
  seen_cluster nodes;
  nodes.leaders = {1, 1, 1, 1, 1, 1};
  leader_balancer balancer;
  for (int second = 0; second < 20; ++second) {
    nodes.pass();
    auto view = connected_view(nodes);
    view.nodes[1].says.hears = view.nodes[2].says.hears = {node_id{1}};
    BOOST_TEST(balancer.plan(view, nodes.now).transfers.empty());
  }
  BOOST_TEST(
    !balancer.plan(connected_view(nodes), nodes.now + std::chrono::seconds{1})
       .transfers.empty());
}

BOOST_AUTO_TEST_CASE(the_first_candidate_that_is_ready_and_may_lead_is_chosen) {
  seen_cluster nodes;
  nodes.pass();
  auto view = nodes.view();
  const auto chosen = [&] {
    return static_cast<int>(
      choose_leader(view, {node_id{9}, node_id{2}, node_id{3}}));
  };
  BOOST_TEST(chosen() == 2);
  view.nodes[1].says.disk.state = troupe::cluster::members::disk_state::slow;
  BOOST_TEST(chosen() == 3);
  view.nodes[2].resting = true;
  BOOST_TEST(chosen() == 2);
  view.nodes[1].up = false;
  BOOST_TEST(chosen() == 0);
}

BOOST_AUTO_TEST_SUITE_END()
