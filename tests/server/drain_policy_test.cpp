// Which drains and rebalances may start, and when a node can be stopped.

#include "server/membership/drain_policy.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(drain_policy_test)

using namespace troupe::server;
using troupe::base::error_kind;
using troupe::cluster::links::node_id;
using troupe::cluster::members::cluster_view;

namespace {

using loads = std::vector<node_load>;
using presence = node_load::presence;

/// `a:10 b:20`, or the message of the refusal.
std::string plan_of(const loads& nodes, const rebalance_limits& limits = {}) {
  const auto plan = plan_rebalance(nodes, limits);
  if (!plan)
    return plan.error().message;
  std::string text;
  for (const auto& share : *plan)
    text += (text.empty() ? "" : " ") + share.node + ':'
            + std::to_string(share.clients);
  return text;
}

/// One shard that node 2 leads, as node 1 sees it.
cluster_view healthy_view(std::uint16_t voters) {
  cluster_view view;
  view.here = node_id{1};
  auto& shard = view.shards.emplace_back();
  shard.leader = node_id{2};
  for (std::uint64_t i = 1; i <= voters; ++i) {
    auto& node = view.nodes.emplace_back();
    node.number = node_id{i};
    node.up = true;
    node.says.replicas.push_back({.voters = voters});
    shard.replicas.push_back({.on = node_id{i}, .up = true, .follows = true});
  }
  return view;
}

/// Names the nodes a, b, c and so on, and adds an edge node that hears these.
cluster_view with_edge(cluster_view view, std::vector<node_id> hears) {
  auto& edge = view.nodes.emplace_back();
  edge.number = node_id{1'000 + view.nodes.size()};
  edge.up = edge.is_edge = true;
  edge.says.hears = std::move(hears);
  for (std::size_t i = 0; i < view.nodes.size(); ++i)
    view.nodes[i].name = std::string(1, static_cast<char>('a' + i));
  return view;
}

} // namespace

BOOST_AUTO_TEST_CASE(
  of_two_nodes_that_start_at_once_the_lower_name_goes_first) {
  loads nodes{{"a"}, {"b"}, {"c"}};
  nodes[0].starting = nodes[1].starting = true;
  BOOST_CHECK(turn_of("a", nodes) == start_turn::wait);
  BOOST_CHECK(turn_of("b", nodes) == start_turn::yield);
  nodes[1].starting = false;
  BOOST_CHECK(turn_of("a", nodes) == start_turn::go);
}

BOOST_AUTO_TEST_CASE(a_repair_needs_the_answer_of_every_storing_node) {
  const loads idle{{"a"}, {"b"}, {"c"}, {"e"}};
  const auto is_allowed = [&](const char* self, std::size_t other,
                              auto change) {
    auto nodes = idle;
    nodes[3].is_edge = true;
    change(nodes[other]);
    return static_cast<bool>(check_repair(self, nodes));
  };
  // These are all that a node can show between its drain and its refill.
  for (const auto change : std::initializer_list<void (*)(node_load&)>{
         [](node_load& x) { x.draining = true; },
         [](node_load& x) { x.is = presence::silent; },
         [](node_load& x) { x.is = presence::absent; },
         [](node_load& x) { x.refilling = true; }}) {
    BOOST_TEST(!is_allowed("a", 1, change));
    BOOST_TEST(is_allowed("a", 0, change));
    BOOST_TEST(is_allowed("a", 3, change));
    BOOST_TEST(is_allowed("e", 1, change));
  }
  BOOST_TEST(!check_repair("z", idle));
}

BOOST_AUTO_TEST_CASE(one_node_of_each_role_may_drain_at_the_same_time) {
  loads nodes{{"a"}, {"b"}, {"e"}, {"f"}};
  nodes[2].is_edge = nodes[3].is_edge = true;
  nodes[2].draining = true;
  BOOST_TEST(static_cast<bool>(check_drain("a", nodes)));
  BOOST_TEST(check_drain("f", nodes).error().message.starts_with("node e is"));
  nodes[1].is = nodes[3].is = presence::absent;
  BOOST_TEST(check_drain("a", nodes)
               .error()
               .message.starts_with("node a is the last running node"));
}

BOOST_AUTO_TEST_CASE(only_a_silent_node_of_the_same_role_delays_a_drain) {
  loads nodes{{"a"}, {"b"}, {"c", 0, presence::silent}, {"e"}, {"f"}};
  nodes[3].is_edge = nodes[4].is_edge = true;
  BOOST_CHECK(check_drain("e", nodes));
  BOOST_CHECK(!check_drain("a", nodes));
  std::swap(nodes[2].is, nodes[4].is);
  BOOST_CHECK(!check_drain("e", nodes));
  BOOST_CHECK(check_drain("a", nodes));
}

BOOST_AUTO_TEST_CASE(a_stop_waits_for_the_quorum_and_its_turn_and_its_drain) {
  using action = stop_step::action;
  loads nodes{{"a"}, {"b"}, {"c"}};
  auto view = healthy_view(3);
  const auto step = [&](bool is_drained) {
    return *plan_stop("a", is_drained, nodes, judge_stop(view));
  };
  view.shards[0].leader = view.here;
  view.shards[0].replicas[2].up = false;
  for (const bool is_drained : {false, true}) {
    BOOST_CHECK(step(is_drained).next == action::wait);
    BOOST_TEST(step(is_drained).reason.starts_with("1 of 1 shards"));
  }
  view.shards[0].replicas[2].up = true;
  nodes[1].draining = true;
  BOOST_TEST(step(false).reason.starts_with("node b is draining"));
  nodes[1].draining = false;
  BOOST_CHECK(step(false).next == action::drain);
  nodes[0].draining = true;
  BOOST_CHECK(step(false).next == action::wait);
  BOOST_CHECK(step(true).next == action::stop);
  view.shards[0].replicas[2].late = std::chrono::seconds{10};
  BOOST_TEST(step(true).reason.starts_with("other replicas"));
}

BOOST_AUTO_TEST_CASE(a_stop_does_not_wait_when_all_storing_nodes_stop) {
  loads nodes{{"a"}, {"b"}, {"c"}, {"e"}};
  nodes[3].is_edge = nodes[1].awaits_stop = nodes[2].awaits_stop = true;
  auto view = healthy_view(3);
  BOOST_CHECK(plan_stop("a", false, nodes, judge_stop(view))->next
              == stop_step::action::drain);
  view.shards[0].replicas[2].up = false;
  nodes[2] = {"c", 0, presence::silent};
  BOOST_CHECK(plan_stop("a", false, nodes, judge_stop(view)));
  nodes[2].is = presence::absent;
  BOOST_CHECK(!plan_stop("a", false, nodes, judge_stop(view)));
  nodes[1].awaits_stop = false;
  BOOST_CHECK(plan_stop("a", false, nodes, judge_stop(view)));
}

BOOST_AUTO_TEST_CASE(a_drained_node_is_no_part_of_a_majority) {
  auto view = healthy_view(3);
  view.nodes[2].says.draining = true;
  BOOST_TEST(!judge_stop(view).keeps_quorum);
}

BOOST_AUTO_TEST_CASE(storing_nodes_beside_edge_nodes_only_give_clients_away) {
  loads nodes{{"a", 2}, {"b", 0}, {"e", 100}, {"f", 100}};
  nodes[2].is_edge = nodes[3].is_edge = true;
  BOOST_TEST(plan_of(nodes).empty());
  BOOST_TEST(plan_of(nodes, {.nodes = {"b", "e"}}) == "e:50");
  nodes[3].clients = 0;
  BOOST_TEST(plan_of(nodes) == "e:50");
  nodes[0].clients = 200;
  BOOST_TEST(plan_of(nodes) == "a:100");
}

BOOST_AUTO_TEST_CASE(a_restarted_storing_node_beside_an_edge_node_is_refilled) {
  loads nodes{{"a", 0}, {"b", 400}, {"c", 400}, {"e", 400}};
  nodes[3].is_edge = true;
  BOOST_TEST(plan_of(nodes) == "b:100 c:100 e:100");
  nodes[1].clients = nodes[2].clients = 5; // backends that bypass the edge node
  BOOST_TEST(plan_of(nodes).empty());
}

BOOST_AUTO_TEST_CASE(a_drain_needs_another_node_and_no_other_drain) {
  loads nodes{{"a"}, {"b"}, {"c"}};
  nodes[1].rebalancing = true;
  nodes[2].is = presence::absent;
  BOOST_CHECK(check_drain("a", nodes));
  nodes[2].is = presence::silent;
  BOOST_CHECK(check_drain("a", nodes).error().kind == error_kind::unavailable);
  nodes[1].draining = true;
  BOOST_TEST(
    check_drain("a", nodes).error().message.starts_with("node b is draining"));
  for (const auto& alone :
       {loads{{"a"}}, loads{{"a"}, {"b", 0, presence::absent}}})
    BOOST_TEST(check_drain("a", alone)
                 .error()
                 .message.starts_with("node a is the last"));
}

BOOST_AUTO_TEST_CASE(a_rebalance_brings_nodes_above_the_threshold_to_the_mean) {
  BOOST_TEST(plan_of({{"a", 0}, {"b", 5'000}, {"c", 5'000}})
             == "b:1666 c:1666");
  BOOST_TEST(plan_of({{"a", 900}, {"b", 1'000}, {"c", 1'100}}) == "");
  BOOST_TEST(plan_of({{"a", 899}, {"b", 1'000}, {"c", 1'101}}) == "c:101");
  BOOST_TEST(plan_of({{"a", 0}, {"b", 0}, {"c", 1}}) == "");
  BOOST_TEST(plan_of({{"a", 0}, {"b", 0}}) == "");
  BOOST_TEST(plan_of({{"a", 0, presence::absent}, {"b", 50}, {"c", 50}}) == "");
}

BOOST_AUTO_TEST_CASE(
  a_rebalance_keeps_to_its_limits_and_says_why_it_is_refused) {
  loads nodes{{"a", 0}, {"b", 100}, {"c", 200}};
  BOOST_TEST(plan_of(nodes, {.threshold_percent = 200}) == "");
  BOOST_TEST(plan_of(nodes, {.excess_min = 101}) == "");
  BOOST_TEST(plan_of(nodes, {.nodes = {"a", "b"}}) == "b:50");
  BOOST_TEST(
    plan_of(nodes, {.nodes = {"x"}}).starts_with("there is no node x"));
  BOOST_TEST(plan_of({{"a", 9}}).ends_with("two running nodes"));
  nodes[2].rebalancing = true;
  BOOST_TEST(plan_of(nodes).starts_with("a rebalance is in progress"));
  nodes[0].draining = true;
  BOOST_TEST(plan_of(nodes).starts_with("node a is draining"));
}

BOOST_AUTO_TEST_CASE(a_node_can_stop_if_a_current_majority_remains) {
  BOOST_TEST(judge_stop(healthy_view(3)).obstacle == "");
  BOOST_TEST(!judge_stop(healthy_view(2)).temporary);
  BOOST_TEST(judge_stop(cluster_view{}).obstacle != "");
  auto view = healthy_view(5);
  auto& replicas = view.shards[0].replicas;
  replicas.pop_back(); // A voter that was never heard of still counts.
  BOOST_TEST(judge_stop(view).obstacle == "");
  replicas[3].late = std::chrono::seconds{10};
  BOOST_TEST(judge_stop(view).obstacle.starts_with("other replicas"));
  BOOST_TEST(judge_stop(view).temporary);
  replicas[3].up = false;
  BOOST_TEST(judge_stop(view).obstacle.starts_with("1 of 1 shards"));
  BOOST_TEST(!judge_stop(view).temporary);
}

BOOST_AUTO_TEST_CASE(a_replica_with_an_unusable_disk_is_no_part_of_a_majority) {
  auto view = healthy_view(3);
  view.nodes[2].says.disk.suspended = true;
  BOOST_TEST(judge_stop(view).obstacle.starts_with("1 of 1 shards"));
}

BOOST_AUTO_TEST_CASE(a_learner_is_waited_for) {
  auto view = healthy_view(3);
  view.shards[0].replicas[2].votes = false;
  BOOST_TEST(judge_stop(view).obstacle.starts_with("other replicas"));
  BOOST_TEST(judge_stop(view).temporary);
}

BOOST_AUTO_TEST_CASE(a_leader_cannot_stop_yet) {
  auto view = healthy_view(3);
  view.shards[0].leader = view.here;
  const auto verdict = judge_stop(view);
  BOOST_TEST(verdict.leaders == 1U);
  BOOST_TEST(verdict.obstacle == "it still leads 1 shards");
  BOOST_TEST(verdict.temporary);
}

BOOST_AUTO_TEST_CASE(a_running_edge_node_needs_a_quorum_without_the_node) {
  auto view = with_edge(healthy_view(3), {node_id{1}, node_id{2}});
  const auto verdict = judge_stop(view);
  BOOST_TEST(verdict.obstacle.starts_with("edge node d does not reach c, so"));
  BOOST_TEST((verdict.temporary && verdict.waits_for_edges));
  auto& edge = view.nodes.back();
  edge.says.hears.push_back(node_id{3});
  BOOST_TEST(judge_stop(view).obstacle == "");
  edge.says.unlinked_peers = {node_id{2}, node_id{3}};
  BOOST_TEST(judge_stop(view).obstacle.starts_with(
    "edge node d does not reach b or c, so"));
  edge.up = false;
  BOOST_TEST(judge_stop(view).obstacle == "");
}

BOOST_AUTO_TEST_CASE(an_edge_node_need_not_reach_more_than_a_quorum) {
  const auto view =
    with_edge(healthy_view(5), {node_id{2}, node_id{3}, node_id{4}});
  BOOST_TEST(judge_stop(view).obstacle == "");
}

BOOST_AUTO_TEST_CASE(a_drain_without_a_majority_does_not_wait_for_edge_nodes) {
  auto view = with_edge(healthy_view(3), {node_id{1}});
  view.shards[0].replicas[2].up = false;
  BOOST_TEST(judge_stop(view).obstacle.starts_with("1 of 1 shards"));
  BOOST_TEST(!judge_stop(view).waits_for_edges);
}

BOOST_AUTO_TEST_CASE(only_three_edge_nodes_are_named) {
  auto view = healthy_view(3);
  for (int i = 0; i < 5; ++i)
    view = with_edge(view, {node_id{2}});
  BOOST_TEST(judge_stop(view).obstacle.find(
               "edge node f does not reach c, 5 edge nodes in all, so")
             != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
