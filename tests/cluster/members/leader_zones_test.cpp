// Who leads in a cluster whose zones have ranks.
#include "cluster/members/leader_balancer.hpp"
#include "cluster/members/zone_ranks.hpp"
#include "tests/cluster/members/placed_view.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(leader_zones_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::cluster::links::node_id;
using troupe::test::take_down;

namespace {

cluster_view ranked_view(std::string_view zones, const std::string& record,
                         const std::vector<std::string>& shards) {
  auto view = troupe::test::placed_view(zones, shards);
  view.leader_zones = record;
  for (auto& node : view.nodes)
    node.rank = zone_ranks::parse(record).rank_of(node.zone);
  return view;
}

void stop_hearing(cluster_view& view, std::uint64_t one, std::uint64_t other) {
  std::erase(view.nodes[one - 1].says.hears, node_id{other});
  std::erase(view.nodes[other - 1].says.hears, node_id{one});
}

/// The first transfers of node a within a minute, such as `0:b 2:d `.
std::string first_transfers(const cluster_view& view) {
  leader_balancer balancer;
  std::string text;
  for (auto time = 0s; time < 60s && text.empty(); time += 1s) {
    const leader_spread::time_point at{1h + time};
    for (const auto& next : balancer.plan(view, at).transfers)
      text += std::to_string(next.shard) + ':' + view.find(next.to)->name + ' ';
  }
  return text;
}

} // namespace

BOOST_AUTO_TEST_CASE(commas_join_equals_and_unlisted_zones_come_last) {
  const auto zones = zone_ranks::parse("A, B ;C");
  BOOST_TEST(zones.text() == "A,B;C");
  BOOST_TEST(zones.rank_of("B") == 0U);
  BOOST_TEST(zones.rank_of("C") == 1U);
  BOOST_TEST(zones.rank_of("D") == 2U);
  BOOST_TEST(zone_ranks::parse("").rank_of("D") == 0U);
  BOOST_TEST(zone_ranks::parse("").text() == "");
}

BOOST_AUTO_TEST_CASE(shards_go_to_the_best_rank_with_a_current_voter) {
  auto view = ranked_view("CAABB", "A;B;C", {"abcde", "abcde"});
  BOOST_TEST(first_transfers(view) == "0:b 1:c ");
  take_down(view, 'b');
  BOOST_TEST(first_transfers(view) == "0:c 1:c ");
  view.shards[0].replicas[2].late = 10s;
  view.shards[1].replicas[2].votes = false;
  BOOST_TEST(first_transfers(view) == "0:d 1:e ");
  view.nodes[3].resting = view.nodes[4].says.draining = true;
  BOOST_TEST(first_transfers(view) == "");
}

BOOST_AUTO_TEST_CASE(a_lower_rank_keeps_the_shards_while_only_it_reaches_all) {
  auto view = ranked_view("CAB", "A,B;C", {"abc"});
  stop_hearing(view, 2, 3);
  BOOST_TEST(first_transfers(view) == "");
}

BOOST_AUTO_TEST_CASE(a_lower_rank_gets_no_shard_to_even_out_the_counts) {
  BOOST_TEST(first_transfers(ranked_view(
               "ABC", "A,B;C", {"abc", "abc", "abc", "bac", "bac", "bac"}))
             == "");
}

BOOST_AUTO_TEST_CASE(one_rank_shares_the_shards_while_a_zone_is_missing) {
  auto view = ranked_view("BBAAC", "A,B;C", {"abcde", "abcde", "abcde"});
  take_down(view, 'c');
  take_down(view, 'd');
  view.nodes[4].is_slow = true;
  BOOST_TEST(first_transfers(view) == "1:b ");
  stop_hearing(view, 2, 5);
  BOOST_TEST(first_transfers(view) == "");
}

BOOST_AUTO_TEST_CASE(a_node_that_must_yield_prefers_the_best_rank) {
  auto view = ranked_view("ACB", "A,B;C", {"abc", "abc"});
  BOOST_CHECK(choose_leader(view, {node_id{2}, node_id{3}}) == node_id{3});
  view.nodes[0].says.draining = true;
  BOOST_TEST(first_transfers(view) == "0:c 1:c ");
  take_down(view, 'c');
  BOOST_TEST(first_transfers(view) == "0:b 1:b ");
}

BOOST_AUTO_TEST_SUITE_END()
