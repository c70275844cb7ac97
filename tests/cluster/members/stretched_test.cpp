// Five whole nodes in two near zones and a far one.

#include "cluster/members/zone_ranks.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(stretched_test)

using namespace troupe::test;

namespace {

constexpr std::uint16_t stretched_shards = 4;

/// Node 1 is in the far zone C, and would be preferred for its number. Node 2
/// leads all shards.
struct stretched_cluster {
  stretched_cluster() {
    all.running_node(2).shared().records.put(
      std::string{troupe::cluster::members::zone_ranks::key},
      std::string{"A,B;C"}, troupe::shard::put_record_command::any, {});
    all.advance(1s);
    for (std::uint16_t number = 0; number < stretched_shards; ++number)
      all.lead(2, number);
    all.advance(1s);
  }

  static troupe::cluster::members::replica_options options() {
    troupe::cluster::members::replica_options how;
    how.node_timeout = 10s;
    how.placement.replace_after = 15s;
    return how;
  }

  three_nodes all{cluster_shape{.storing = 5,
                                .replicas = 5,
                                .zones = {"C", "A", "A", "B", "B"}},
                  options()};
};

} // namespace

BOOST_FIXTURE_TEST_CASE(no_acknowledgement_waits_for_the_far_zone,
                        stretched_cluster) {
  auto& reader = all.connect(4, {.id = "reader"});
  all.subscribe(reader, "t/#");
  all.advance(1s);
  all.cut(1);
  // Each answer has less time than a tick, after which all voters are asked.
  auto& writer = all.begin_connect(3, {.id = "writer", .expiry = 100});
  all.advance(50ms);
  BOOST_REQUIRE(writer.connacks == 1U);
  for (std::size_t sent = 1; sent <= 40; ++sent) {
    writer.publish("t/" + std::to_string(sent), "x", {.retain = sent > 20});
    all.advance(50ms);
    BOOST_REQUIRE_EQUAL(writer.completed, sent);
  }
  BOOST_TEST(reader.payloads().size() == 40U);
}

BOOST_FIXTURE_TEST_CASE(the_other_near_zone_takes_over_without_a_loss,
                        stretched_cluster) {
  auto& writer = all.connect(3, {.id = "writer"});
  for (int i = 0; i < 20; ++i)
    writer.publish("t/" + std::to_string(i), "x", {.retain = true});
  all.advance(1s);
  BOOST_REQUIRE_EQUAL(writer.completed, 20U);
  all.kill(3);
  all.kill(2);
  all.advance(3s);
  for (std::uint16_t number = 0; number < stretched_shards; ++number)
    BOOST_TEST(all.leader(number) >= 4U);
  auto& reader = all.connect(1, {.id = "reader"});
  all.subscribe(reader, "t/#");
  all.advance(1s);
  BOOST_TEST(reader.payloads().size() == 20U);
}

BOOST_AUTO_TEST_CASE(the_replicas_of_a_lost_zone_wait_for_it) {
  three_nodes all{
    cluster_shape{.storing = 5, .zones = {"A", "A", "B", "B", "C"}},
    stretched_cluster::options()};
  all.kill(5);
  all.advance(25s);
  BOOST_TEST(all.voters(0).size() == 5U);
  for (std::uint16_t number = 0; number < stretched_shards; ++number)
    BOOST_TEST(all.voters(number).back() == 5U);
}

BOOST_AUTO_TEST_SUITE_END()
