// What operators are told of a cluster.
#include "admin/ctl/ctl_cluster.hpp"
#include "admin/operations/cluster/cluster_nodes.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "tests/cluster/members/view_support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(cluster_rules_test)

using namespace troupe;
using namespace troupe::admin;
using namespace troupe::server;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

std::string names(const std::vector<cluster_fault>& all) {
  std::string text;
  for (const auto& x : all)
    text += x.name + ' ';
  return text;
}

std::string faults(const cluster::members::cluster_view& x) {
  return names(faults_of(x, 2s));
}

} // namespace

BOOST_AUTO_TEST_CASE(a_cluster_that_is_well_has_no_faults) {
  seen_cluster x;
  x.pass();
  BOOST_TEST(faults(x.view()).empty());
  BOOST_TEST(brokers_of(x.view()) == "a,b,c");
  const auto text =
    print_cluster_status(troupe::admin::ops::describe(x.view(), x.wall, 2s));
  BOOST_TEST(text.starts_with("3 of 3 nodes; every shard has a leader and a "
                              "majority\n\n"),
             text);
}

BOOST_AUTO_TEST_CASE(the_summary_names_a_node_that_does_not_vote_yet) {
  seen_cluster x;
  x.pass();
  auto view = x.view();
  view.nodes.back().says.replicas.front().votes = false;
  const auto text =
    print_cluster_status(troupe::admin::ops::describe(view, x.wall, 2s));
  BOOST_TEST(
    text.starts_with("3 of 3 nodes (c does not vote in every shard); "), text);
}

BOOST_AUTO_TEST_CASE(a_shard_that_waits_for_a_replica_is_not_healthy) {
  using cluster::links::node_id;
  seen_cluster x;
  x.pass();
  auto seen = x.view();
  seen.replicas = 3;
  const auto status = [&] {
    return print_cluster_status(troupe::admin::ops::describe(seen, x.wall, 2s));
  };
  const std::string pending =
    "3 of 3 nodes (replicas are being added); every shard has a leader and a "
    "majority\n! replicas are still being added to shard 0,";
  auto& first = seen.shards.front();
  first.placed = {node_id{1}, node_id{2}};
  first.replicas.back().votes = false;
  BOOST_TEST(status().starts_with(pending), status());
  first.placed.push_back(node_id{3});
  first.arriving = node_id{3};
  BOOST_TEST(status().starts_with(pending), status());
  BOOST_TEST(faults(seen).empty());
  first.replicas.back().votes = true;
  BOOST_TEST(status().find("being added") == std::string::npos, status());
}

BOOST_AUTO_TEST_CASE(a_majority_that_returns_empty_is_pointed_to_recovery) {
  seen_cluster x;
  x.pass();
  x.up = {true, false, false};
  x.pass(5);
  auto seen = x.view();
  seen.nodes[1].link.of.front().up = true;
  const auto all = faults_of(seen, 2s);
  BOOST_TEST_REQUIRE(all.size() == 3U);
  BOOST_TEST(all[0].message.find("cluster recover") != std::string::npos);
  BOOST_TEST(all[0].message.find("nothing is lost") == std::string::npos);
  BOOST_TEST(all[1].message.find("empty data directory") != std::string::npos);
  BOOST_TEST(all[1].message.find("start it again") == std::string::npos);
  BOOST_TEST(all[2].message.find("start it again") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_missing_node_is_named_with_what_to_do) {
  seen_cluster x;
  x.pass();
  x.up[2] = false;
  x.pass(5);
  std::replace(x.leaders.begin(), x.leaders.end(), 3, 1);
  x.pass();
  BOOST_TEST(faults(x.view()) == "node_missing:c ");
  const auto text =
    print_cluster_status(troupe::admin::ops::describe(x.view(), x.wall, 2s));
  BOOST_TEST(text.starts_with("2 of 3 nodes; every shard has a leader and a "
                              "majority\n! node 3 \"c\" is missing"),
             text);
  BOOST_TEST(text.find("c:7883 can be reached") != std::string::npos);
  BOOST_TEST(brokers_of(x.view()) == "a,b");
}

BOOST_AUTO_TEST_CASE(a_promotion_has_an_alarm_but_its_rejoining_nodes_none) {
  seen_cluster x;
  x.pass();
  auto promoted = x.view();
  promoted.promoted_node = "a";
  promoted.sites.active = "west";
  for (auto& node : promoted.nodes)
    node.site = "west";
  promoted.superseded_nodes = {"b", "d"};
  BOOST_TEST(faults(promoted) == "site_promoted superseded_node:d ");
}

BOOST_AUTO_TEST_CASE(both_sides_of_a_recovery_have_an_alarm) {
  seen_cluster x;
  x.pass();
  auto recovered = x.view();
  recovered.superseded_nodes = {"d"};
  BOOST_TEST(faults(recovered) == "superseded_node:d ");
  x.up = {true, false, false};
  x.pass(5);
  auto old = x.view();
  old.superseded_by = "c";
  BOOST_TEST(faults(old) == "cluster_superseded ");
  BOOST_TEST(why_cut_off(old).find("cluster join on node c")
             != std::string::npos);
  old.superseded_by = "connector pgsql:plant";
  BOOST_TEST(faults(old) == "cluster_superseded ");
  for (const auto* words : {"as the target of the connector pgsql:plant",
                            "cluster join on a node of the recovered cluster"})
    BOOST_TEST(why_cut_off(old).find(words) != std::string::npos, words);
}

BOOST_AUTO_TEST_CASE(without_a_majority_the_missing_are_named) {
  seen_cluster x;
  x.pass();
  x.up = {true, false, false};
  x.pass(5);
  BOOST_TEST(faults(x.view())
             == "shard_without_leader node_missing:b node_missing:c ");
  BOOST_TEST(why_cut_off(x.view())
             == "no majority of the cluster's nodes answers it; missing: "
                "node 2 \"b\", node 3 \"c\"");
}

BOOST_AUTO_TEST_CASE(who_is_not_the_first_does_not_tell_the_brokers) {
  seen_cluster x;
  x.pass();
  auto seen = x.view();
  seen.nodes[0].here = false;
  seen.nodes[1].here = true;
  BOOST_TEST(brokers_of(seen).empty());
  seen.nodes[0].up = false;
  BOOST_TEST(brokers_of(seen) == "b,c");
}

BOOST_AUTO_TEST_CASE(a_refused_link_says_why) {
  seen_cluster x;
  x.pass();
  auto seen = x.view();
  seen.nodes[1].up = false;
  auto& lane = seen.nodes[1].link.of[0];
  lane.up = false;
  lane.last_end = {cluster::links::cause::wrong_certificate,
                   "not of the authority"};
  const auto all = faults_of(seen, 2s);
  BOOST_TEST(names(all) == "link_refused:b ");
  BOOST_TEST(all[0].message.ends_with("not of the authority"));
}

BOOST_AUTO_TEST_CASE(a_clock_that_differs_and_a_replica_behind_are_faults) {
  seen_cluster x;
  x.ahead_ms = {0, -5'000, 1'000};
  x.pass(2);
  BOOST_TEST(faults(x.view()) == "clock_differs:b ");
  BOOST_TEST(faults_of(x.view(), 2s)[0].message.find("5.0 s behind this one")
             != std::string::npos);
  x.ahead_ms = {};
  x.applied = {200, 200, 100};
  x.pass(12);
  BOOST_TEST(faults(x.view()) == "replica_behind:c ");
}

BOOST_AUTO_TEST_CASE(a_faulty_disk_is_named_in_place_of_the_lag_it_causes) {
  seen_cluster x;
  x.applied = {200, 200, 100};
  x.pass(12);
  auto seen = x.view();
  seen.nodes[0].says.disk.state = cluster::members::disk_state::slow;
  seen.nodes[2].says.disk.state = cluster::members::disk_state::full;
  BOOST_TEST(faults(seen) == "node_disk_slow:a node_disk_full:c ");
}

BOOST_AUTO_TEST_CASE(faults_are_alarms_when_they_last) {
  seen_cluster x;
  cluster_rules rules;
  const auto look = [&] {
    std::string text;
    for (const auto& one :
         rules.look(x.view(),
                    std::chrono::duration_cast<std::chrono::milliseconds>(
                      x.now.time_since_epoch()),
                    2s))
      text += (one.active ? "" : "no ") + one.name + ' ';
    return text;
  };
  x.pass();
  BOOST_TEST(look().empty());
  const auto leaders = x.leaders;
  std::fill(x.leaders.begin(), x.leaders.end(), 0);
  for (int i = 0; i < 3; ++i) { // an election
    x.pass();
    BOOST_TEST(look().empty());
  }
  x.pass();
  BOOST_TEST(look() == "shard_without_leader ");
  x.leaders = leaders;
  x.pass();
  BOOST_TEST(look() == "no shard_without_leader ");
  x.pass();
  BOOST_TEST(look().empty());
}

BOOST_AUTO_TEST_CASE(many_shards_are_counted) {
  BOOST_TEST(name_shards({4}) == "shard 4");
  BOOST_TEST(name_shards({0, 3, 7}) == "shards 0, 3 and 7");
  BOOST_TEST(name_shards(std::vector<std::uint16_t>(9)) == "9 shards");
}

BOOST_AUTO_TEST_SUITE_END()
