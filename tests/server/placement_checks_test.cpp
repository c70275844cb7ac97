// What operators are told about the placement, and what is refused.
#include "admin/ctl/ctl_cluster.hpp"
#include "admin/operations/cluster/cluster_nodes.hpp"
#include "server/membership/drain_policy.hpp"
#include "server/membership/placement_checks.hpp"
#include "server/membership/zone_checks.hpp"
#include "tests/cluster/members/placed_view.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(placement_checks_test)

using namespace std::chrono_literals;
using namespace troupe::server;
using troupe::base::error_kind;
using troupe::cluster::links::node_id;
using troupe::cluster::members::cluster_view;
using troupe::test::placed_view;
using troupe::test::take_down;

namespace {

std::string warnings_in(const cluster_view& view) {
  std::string names;
  for (const auto& warning : placement_warnings(view))
    names += warning.name + ' ';
  return names;
}

/// The zones whose loss the cluster survives.
std::string spare_zones(const cluster_view& view) {
  std::string names;
  for (const auto& zone : zones_of(view))
    names += zone.dependent_shards == 0 ? zone.name : std::string{};
  return names;
}

} // namespace

BOOST_AUTO_TEST_CASE(the_number_of_replicas_is_odd_and_fits_the_storing_nodes) {
  auto view = placed_view("     ", {"abc"});
  for (const auto replicas : {0U, 3U, 5U})
    BOOST_CHECK(check_replicas(view, replicas));
  for (const auto replicas : {1U, 2U, 4U, 9U})
    BOOST_CHECK(check_replicas(view, replicas).error().kind
                == error_kind::invalid);
  view.nodes[4].is_edge = true;
  BOOST_TEST(check_replicas(view, 5).error().message.starts_with(
    "5 replicas need 5 storing nodes, but the cluster has 4"));
}

BOOST_AUTO_TEST_CASE(weak_placements_are_warned_of) {
  BOOST_TEST(warnings_in(placed_view("   ", {"abc"})) == "");
  BOOST_TEST(warnings_in(placed_view("xyz", {"abc"})) == "");
  BOOST_TEST(warnings_in(placed_view("xxx", {"abc"})) == "one_zone ");
  BOOST_TEST(warnings_in(placed_view("xy ", {"abc"})) == "zone_missing ");
  BOOST_TEST(warnings_in(placed_view("xxyy", {"abc", "acd"}))
             == "zone_majority:x zone_majority:y ");
  BOOST_TEST(warnings_in(placed_view("  ", {"ab"})) == "too_few_nodes ");
  BOOST_TEST(removal_warning(placed_view("   ", {"abc"}), "c") != "");
  BOOST_TEST(removal_warning(placed_view("    ", {"abc"}), "c") == "");
}

BOOST_AUTO_TEST_CASE(a_node_that_a_shard_needs_cannot_be_removed) {
  auto view = placed_view("      ", {"abc", "def"});
  take_down(view, 'd');
  BOOST_CHECK(check_removal(view, "d"));
  take_down(view, 'e');
  BOOST_CHECK(check_removal(view, "a"));
  for (const auto* name : {"d", "f"})
    BOOST_TEST(check_removal(view, name).error().message.find("shard 1, where")
               != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_replica_on_a_node_that_is_down_raises_an_alarm) {
  auto view = placed_view("    ", {"abc", "abd"});
  BOOST_TEST(!under_replication_fault(view).has_value());
  take_down(view, 'd');
  BOOST_TEST(under_replication_fault(view).value().message.starts_with(
    "shard 1 has a replica on a node that is down"));
  view = placed_view("   ", {"abc"});
  take_down(view, 'c');
  BOOST_TEST(under_replicated_shards(view).size() == 1U);
  BOOST_TEST(!under_replication_fault(view).has_value());
}

BOOST_AUTO_TEST_CASE(only_its_own_shards_keep_a_node_from_stopping) {
  auto view = placed_view("      ", {"bac", "def"});
  take_down(view, 'e');
  take_down(view, 'f');
  BOOST_TEST(judge_stop(view).obstacle == "");
  take_down(view, 'c');
  BOOST_TEST(judge_stop(view).obstacle.starts_with("1 of 2 shards"));
}

BOOST_AUTO_TEST_CASE(the_status_shows_a_move_with_its_bytes) {
  auto view = placed_view("xyzx", {"bcd"});
  view.shards[0].arriving = node_id{4};
  view.shards[0].retiring = {node_id{1}};
  view.nodes[3].says.replicas[0].snapshot_bytes = 777;
  const auto status = troupe::admin::ops::describe(view, 0, 2s);
  BOOST_TEST(boost::json::serialize(status.at("placement").at("moves"))
             == R"([{"shard":0,"from":["a"],"to":"d","bytes":777}])");
  const auto text = troupe::admin::print_cluster_status(status);
  BOOST_TEST(text.find("1 shard is moving") != std::string::npos, text);
  BOOST_TEST(text.find("777") != std::string::npos, text);
}

BOOST_AUTO_TEST_CASE(a_zone_may_be_lost_if_a_running_majority_remains) {
  auto view = placed_view("AABBC", {"abcde", "cdabe"});
  BOOST_TEST(spare_zones(view) == "ABC");
  take_down(view, 'a');
  BOOST_TEST(spare_zones(view) == "AC");
  view.nodes[1].says.disk.suspended = true;
  BOOST_TEST(spare_zones(view) == "A");
  view.shards[1].replicas[4].votes = false;
  BOOST_TEST(spare_zones(view) == "");
  BOOST_TEST(spare_zones(placed_view("xxy", {"abc"})) == "y");
  BOOST_TEST(zones_of(placed_view("   ", {"abc"})).empty());
}

BOOST_AUTO_TEST_CASE(the_status_says_which_losses_the_cluster_survives) {
  const auto status =
    troupe::admin::ops::describe(placed_view("xxy", {"abc"}), 0, 2s);
  BOOST_TEST(boost::json::serialize(status.at("zones").at(0))
             == R"({"zone":"x","rank":1,"nodes":["a","b"],"leaders":1,)"
                R"("survives_loss":false,"dependent_shards":1})");
  const auto text = troupe::admin::print_cluster_status(status);
  BOOST_TEST(text.find("no, 1 shard needs it") != std::string::npos, text);
  const auto mixed = troupe::admin::print_cluster_status(
    troupe::admin::ops::describe(placed_view("x  ", {"abc"}), 0, 2s));
  for (const auto* words : {"(no zone)", "no, 1 shard needs it"})
    BOOST_TEST(mixed.find(words) != std::string::npos, mixed);
}

BOOST_AUTO_TEST_CASE(leader_zones_name_each_existing_zone_at_most_once) {
  const auto refusal = [](std::string_view zones, std::string_view record) {
    const auto checked =
      check_leader_zones(placed_view(zones, {"abc"}),
                         troupe::cluster::members::zone_ranks::parse(record));
    return checked ? std::string{} : checked.error().message;
  };
  for (const auto* record : {"", "x", "x,y;z", "z; y; x"})
    BOOST_TEST(refusal("xyz", record) == "", record);
  for (const auto* record : {" ", ";", "x,", "x;;y"})
    BOOST_TEST(refusal("xyz", record).ends_with("like A,B;C"), record);
  BOOST_TEST(refusal("xyz", "x,y;x").starts_with("the zone x is listed twice"));
  BOOST_TEST(refusal("xyz", "X").ends_with("zone X; choose among x, y, z"));
  BOOST_TEST(refusal("   ", "x").starts_with("no storing node has a zone"));
}

BOOST_AUTO_TEST_SUITE_END()
