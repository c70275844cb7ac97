// Leadership and full disks in a cluster whose shards are on different nodes.
#include "cluster/members/disk_policy.hpp"
#include "cluster/members/leader_balancer.hpp"
#include "tests/cluster/members/placed_view.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(placed_policies_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::cluster::links::node_id;
using troupe::test::placed_view;
using troupe::test::take_down;

namespace {

/// The transfers of node a after a calm time, such as `0:b 2:d `.
std::string transfers_in(const cluster_view& view) {
  leader_balancer balancer;
  const leader_spread::time_point start{1h};
  balancer.plan(view, start);
  std::string text;
  for (const auto& next : balancer.plan(view, start + 10s).transfers)
    text += std::to_string(next.shard) + ':' + view.find(next.to)->name + ' ';
  return text;
}

participation participation_in(const cluster_view& view) {
  disk_policy policy;
  for (int second = 0; second < 10; ++second)
    policy.decide(view);
  return policy.decide(view);
}

} // namespace

BOOST_AUTO_TEST_CASE(leadership_goes_only_to_a_voter_of_the_shard) {
  BOOST_TEST(
    transfers_in(placed_view("     ", {"abc", "abc", "abd", "bde", "cde"}))
    == "2:d ");
}

BOOST_AUTO_TEST_CASE(a_node_passes_leadership_on_for_one_that_leads_most) {
  // Node b leads three shards, and shares them only with a and c.
  BOOST_TEST(
    transfers_in(placed_view(
      "     ", {"bac", "bac", "bac", "ade", "abc", "cab", "cab", "dab", "eab"}))
    == "3:d ");
}

BOOST_AUTO_TEST_CASE(nodes_without_replicas_do_not_stop_the_balancing) {
  auto view = placed_view("     ", {"abc", "abc", "bac"});
  view.nodes[3].is_edge = view.nodes[3].says.draining = true;
  take_down(view, 'e');
  BOOST_TEST(transfers_in(view) == "1:c ");
}

BOOST_AUTO_TEST_CASE(a_moving_shard_keeps_its_leader) {
  auto view = placed_view("    ", {"abc", "abd", "bac"});
  view.shards[1].arriving = node_id{4};
  view.shards[1].replicas[2].votes = false;
  BOOST_TEST(transfers_in(view) == "0:c ");
}

BOOST_AUTO_TEST_CASE(an_excluded_node_picks_a_successor_for_each_shard) {
  auto view = placed_view("     ", {"abc", "ade"});
  view.nodes[0].says.draining = view.nodes[1].resting = true;
  view.shards[1].replicas[2].votes = false;
  BOOST_TEST(transfers_in(view) == "0:c 1:d ");
  BOOST_CHECK(choose_leader(view, {node_id{3}, node_id{4}}, &view.shards[1])
              == node_id{4});
  BOOST_CHECK(choose_leader(view, {node_id{3}}, &view.shards[1])
              == node_id::none);
}

BOOST_AUTO_TEST_CASE(
  a_full_node_withdraws_if_its_own_shards_can_do_without_it) {
  auto view = placed_view("      ", {"abc", "def"});
  view.nodes[0].says.disk.state = disk_state::full;
  take_down(view, 'd');
  take_down(view, 'e');
  BOOST_CHECK(participation_in(view) == participation::suspended);
  BOOST_TEST(!lacks_space(view));

  view = placed_view("      ", {"abc", "def"});
  view.nodes[0].says.disk.state = disk_state::full;
  take_down(view, 'b');
  BOOST_CHECK(participation_in(view) == participation::serving);
  BOOST_TEST(lacks_space(view));
}

BOOST_AUTO_TEST_SUITE_END()
