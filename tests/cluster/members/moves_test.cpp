// Replicas that move between whole nodes, while clients publish and nodes fail.

#include "cluster/members/placement_records.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <random>

BOOST_AUTO_TEST_SUITE(moves_test)

using namespace troupe::test;
using troupe::cluster::members::placement;
using troupe::cluster::members::replica_options;
using troupe::shard::node_id;

namespace {

constexpr std::uint16_t shard_count = 4;

replica_options quick_failures() {
  replica_options how;
  how.node_timeout = 8s;
  how.placement.replace_after = 30s;
  return how;
}

/// The snapshot of a filled shard then takes several seconds.
replica_options slow_moves() {
  auto how = quick_failures();
  how.state_part_bytes = 4'000;
  how.placement.move_rate = 10'000;
  return how;
}

placement placement_at(three_nodes& all, std::uint32_t node) {
  return troupe::cluster::members::read_placement(
           all.running_node(node).shared().records)
    .value();
}

std::size_t votes_of(const three_nodes& all, std::uint32_t node) {
  std::size_t votes = 0;
  for (std::uint16_t shard = 0; shard < shard_count; ++shard) {
    const auto voters = all.voters(shard);
    votes +=
      static_cast<std::size_t>(std::count(voters.begin(), voters.end(), node));
  }
  return votes;
}

/// Stores about 50 KB of retained messages in each shard, which do not shrink.
void fill(three_nodes& all) {
  std::minstd_rand random;
  auto& writer = all.connect(2, {.id = "writer"});
  for (int i = 0; i < 40; ++i) {
    std::string payload(5'000, '.');
    std::ranges::generate(payload, [&] { return static_cast<char>(random()); });
    writer.publish("kept/" + std::to_string(i), payload, {.retain = true});
    all.advance(20ms);
  }
  all.advance(1s);
  BOOST_TEST(writer.completed == 40U);
  writer.disconnect();
}

void check_filled(three_nodes& all, std::uint32_t node) {
  auto& reader = all.connect(node, {.id = "reader"});
  all.subscribe(reader, "kept/#");
  all.advance(2s);
  BOOST_TEST(reader.payloads().size() == 40U);
}

struct running_move {
  std::uint16_t shard = 0;
  std::uint32_t from = 0;
};

/// Lets node 4 join a filled cluster, and stops within its first snapshot.
running_move begin_move(three_nodes& all) {
  fill(all);
  all.join(4);
  all.run_until([&] { return placement_at(all, 2).is_moving(); });
  all.advance(1s);
  const auto shards = placement_at(all, 2).shards;
  const auto moving = std::find_if(shards.begin(), shards.end(),
                                   [](const auto& x) { return x.is_moving(); });
  BOOST_REQUIRE(moving != shards.end());
  BOOST_REQUIRE(votes_of(all, 4) == 0U);
  return {static_cast<std::uint16_t>(moving - shards.begin()),
          static_cast<std::uint32_t>(moving->retiring.front())};
}

} // namespace

BOOST_AUTO_TEST_CASE(six_founding_nodes_copy_no_replica_twice) {
  three_nodes all{
    cluster_shape{.storing = 6, .zones = {"x", "x", "y", "y", "z", "z"}}};
  std::uint64_t snapshots = 0;
  for (std::uint32_t node = 2; node <= 6; ++node) {
    for (std::uint16_t reactor = 0; reactor < 2; ++reactor)
      snapshots +=
        all.replicas_on(node, reactor).look().counters.states_received;
    BOOST_TEST(votes_of(all, node) <= 3U);
  }
  BOOST_TEST(all.voters(0).size() == 5U);
  BOOST_TEST(snapshots == 5 + 3 * 3 - votes_of(all, 1));
}

BOOST_AUTO_TEST_CASE(a_node_joins_and_another_leaves_while_messages_flow) {
  three_nodes all{cluster_shape{.spare = 1}, quick_failures()};
  auto& reader =
    all.connect(2, {.id = "reader", .clean_start = false, .expiry = 1'000});
  all.subscribe(reader, "flow/#");
  auto& writer = all.connect(3, {.id = "writer"});
  std::size_t sent = 0;
  const auto publish_until = [&](const auto& is_done) {
    for (int step = 0; !is_done(); ++step) {
      BOOST_REQUIRE(step < 2'000);
      writer.publish("flow/" + std::to_string(sent % 16), std::to_string(sent));
      ++sent;
      all.advance(50ms);
      for (std::uint16_t shard = 0; shard < shard_count; ++shard)
        for (const std::uint32_t node : {2U, 3U})
          if (const auto* log = all.replicas_on(node, shard).raft(shard);
              log != nullptr && !log->members().voters.empty())
            BOOST_REQUIRE(log->members().voters.size() >= 3U);
    }
  };
  const auto has = [&](std::uint32_t node) {
    std::size_t count = 0;
    for (std::uint16_t shard = 0; shard < shard_count; ++shard)
      count += all.has_replica(node, shard) ? 1U : 0U;
    return count;
  };
  all.join(4);
  publish_until([&] { return has(4) == 3 && has(1) + has(2) + has(3) == 9; });
  all.leave(1);
  publish_until([&] { return has(1) == 0; });
  all.advance(2s);
  BOOST_TEST(votes_of(all, 4) == shard_count);
  BOOST_TEST(writer.completed == sent);
  BOOST_TEST(reader.payloads().size() == sent);
  BOOST_TEST(all.rows(1).size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_move_keeps_to_its_rate_and_waits_for_a_drain) {
  three_nodes all{cluster_shape{.spare = 1}, slow_moves()};
  begin_move(all);
  auto& draining = all.running_node(2).shared().drain.refuses_clients;
  draining = true;
  all.advance(30s);
  BOOST_TEST(votes_of(all, 4) == 1U);
  draining = false;
  all.settle_placement();
  BOOST_TEST(votes_of(all, 4) == 3U);
  check_filled(all, 4);
}

BOOST_AUTO_TEST_CASE(a_move_is_abandoned_when_its_target_dies) {
  three_nodes all{cluster_shape{.spare = 1}, slow_moves()};
  const auto move = begin_move(all);
  all.kill(4);
  all.settle_placement();
  BOOST_TEST(!placement_at(all, 2).has_replica_on(node_id{4}));
  BOOST_TEST(all.has_replica(move.from, move.shard));
  all.start(4);
  all.settle_placement();
  BOOST_TEST(votes_of(all, 4) == 3U);
  check_filled(all, 4);
}

BOOST_AUTO_TEST_CASE(
  a_move_is_abandoned_when_its_target_suspends_its_replicas) {
  three_nodes all{cluster_shape{.spare = 1}, slow_moves()};
  begin_move(all);
  // Node 4 goes on using the feeds, as a node with a full disk does.
  all.lose([](std::uint32_t, const troupe::cluster::links::letter& message) {
    using troupe::cluster::members::letter_kind;
    const auto kind = troupe::cluster::members::kind_in(message.channel);
    return message.to == troupe::cluster::links::node_id{4}
           && (kind == letter_kind::raft || kind == letter_kind::state);
  });
  for (int second = 0; second < 15; ++second) {
    for (std::uint32_t node = 1; node <= 3; ++node)
      for (std::uint16_t reactor = 0; reactor < 2; ++reactor)
        all.replicas_on(node, reactor).replicas_suspended(node_id{4});
    all.advance(1s);
  }
  BOOST_TEST(!placement_at(all, 2).has_replica_on(node_id{4}));
}

BOOST_AUTO_TEST_CASE(a_move_outlasts_its_source_which_is_also_its_planner) {
  three_nodes all{cluster_shape{.spare = 1}, slow_moves()};
  const auto move = begin_move(all);
  all.lead(move.from, 0);
  all.lead(move.from, move.shard);
  all.kill(move.from);
  all.run_until([&] { return !placement_at(all, 4).is_moving(); });
  const auto voters = all.voters(move.shard);
  BOOST_TEST(voters.size() == 3U);
  BOOST_TEST(std::count(voters.begin(), voters.end(), move.from) == 0);
  check_filled(all, 4);
}

BOOST_AUTO_TEST_CASE(an_absent_node_is_replaced_and_drops_its_replicas_later) {
  three_nodes all{cluster_shape{.storing = 4}, quick_failures()};
  fill(all);
  all.kill(1);
  all.advance(20s);
  BOOST_TEST(votes_of(all, 1) == 3U);
  all.advance(20s);
  all.settle_placement();
  BOOST_TEST(votes_of(all, 1) == 0U);

  all.running_node(3).shared().drain.refuses_clients =
    true; // nothing moves back
  all.advance(1s);
  const auto terms = [&] {
    std::uint64_t sum = 0;
    for (std::uint16_t shard = 0; shard < shard_count; ++shard)
      sum += all.replicas_on(2, shard).raft(shard)->term();
    return sum;
  };
  const auto before = terms();
  all.start(1);
  all.settle_placement();
  for (std::uint16_t shard = 0; shard < shard_count; ++shard)
    BOOST_TEST(!all.has_replica(1, shard));
  BOOST_TEST(terms() == before);
  check_filled(all, 1);
}

BOOST_AUTO_TEST_CASE(a_drained_node_keeps_its_replicas_while_it_is_away) {
  three_nodes all{cluster_shape{.storing = 4}, quick_failures()};
  all.running_node(4).shared().drain.refuses_clients = true;
  all.advance(1s);
  all.kill(4);
  all.advance(60s);
  BOOST_TEST(votes_of(all, 4) == 3U);
}

BOOST_AUTO_TEST_CASE(a_node_with_a_lost_disk_gets_its_replicas_back) {
  three_nodes all{cluster_shape{.storing = 4}, quick_failures()};
  fill(all);
  const auto before = placement_at(all, 2);
  all.kill(4);
  all.wipe(4, false);
  all.start(4);
  all.settle_placement();
  BOOST_CHECK(placement_at(all, 4) == before);
  all.kill(1);
  all.advance(5s);
  check_filled(all, 4);
}

BOOST_AUTO_TEST_SUITE_END()
