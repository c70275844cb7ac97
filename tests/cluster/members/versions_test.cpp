// Finalizing while nodes die, and checksums of replicas under load.

#include "actors/operations/version_steps.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "base/features/expiry.hpp"
#include "cluster/members/node_roster.hpp"
#include "cluster/members/placement_records.hpp"
#include "tests/cluster/members/equal_rows.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <set>

BOOST_AUTO_TEST_SUITE(versions_test)

using namespace troupe::test;
using troupe::actors::replica_checksums;
using troupe::base::newest_cluster_version;
using troupe::base::oldest_cluster_version;

namespace {

constexpr std::uint16_t versioned_shards = 4;
constexpr auto& new_feature = troupe::base::features::idle_sessions;

/// The nodes begin with the oldest version, as after an upgrade.
struct versioned_cluster {
  explicit versioned_cluster(troupe::cluster::members::replica_options how = {})
    : all(three_nodes::not_finalized{}, std::move(how)) {}

  troupe::actors::shared_state& shared(std::uint32_t node) {
    return all.running_node(node).shared();
  }
  bool all_shards_have(std::uint32_t node, std::uint16_t version) {
    const auto& shards = shared(node).shard_actors;
    return std::all_of(shards.begin(), shards.end(), [&](const auto* one) {
      return one->state().cluster_version() == version;
    });
  }
  /// What the health check of each running node does once a second.
  void tick() {
    for (const auto node : running)
      troupe::actors::advance_version(shared(node));
    all.advance(100ms);
  }
  void decide() {
    troupe::actors::propose_target_version(shared(2), newest_cluster_version);
    all.advance(100ms);
  }
  /// Node 3 must be running.
  void finish() {
    for (int i = 0; !troupe::actors::has_feature(shared(3), new_feature); ++i) {
      BOOST_TEST_REQUIRE(i < 200);
      tick();
    }
  }
  void kill(std::uint32_t node) {
    running.erase(node);
    all.kill(node);
  }

  void request_checksums(std::uint64_t round) {
    auto& on = *shared(2).reactors.front();
    on.post([&on, round] {
      for (std::uint16_t i = 0; i < versioned_shards; ++i)
        on.outboxes().to_shard(i, troupe::shard::checksum_command{round});
    });
  }
  replica_checksums::result checksum(std::uint32_t node, std::uint16_t shard,
                                     std::uint64_t round) {
    auto found =
      all.running_node(node).storage()->checksums().find(shard, round).value();
    BOOST_TEST_REQUIRE(found.is_complete);
    BOOST_TEST(found.error.empty(), found.error);
    return found;
  }
  void check_equal_checksums(std::uint64_t round) {
    for (std::uint16_t i = 0; i < versioned_shards; ++i)
      for (const std::uint32_t node : {2U, 3U}) {
        const auto first = checksum(1, i, round);
        const auto other = checksum(node, i, round);
        BOOST_TEST(other.index == first.index);
        BOOST_TEST((other.families == first.families),
                   "round " << round << ", shard " << i << ", node " << node);
      }
  }

  three_nodes all;
  std::set<std::uint32_t> running{1, 2, 3};
};

template <troupe::base::cluster_version Version>
concept can_serve_with = requires {
  typename std::integral_constant<int,
                                  troupe::base::feature{"", Version}.since>;
};

} // namespace

BOOST_AUTO_TEST_CASE(no_feature_of_the_oldest_version_can_be_asked_for) {
  BOOST_TEST(!can_serve_with<oldest_cluster_version>);
  BOOST_TEST(can_serve_with<oldest_cluster_version + 1>);
  BOOST_TEST((!std::is_constructible_v<troupe::base::feature,
                                       troupe::base::replayed_feature>));
}

BOOST_FIXTURE_TEST_CASE(nothing_changes_until_a_target_is_committed,
                        versioned_cluster) {
  for (int i = 0; i < 5; ++i)
    tick();
  BOOST_TEST(all_shards_have(1, oldest_cluster_version));
  const auto refused = troupe::actors::require_feature(shared(1), new_feature);
  BOOST_REQUIRE(!refused);
  BOOST_TEST((refused.error().kind == troupe::base::error_kind::conflict));
  BOOST_TEST(refused.error().message.ends_with("troupe ctl cluster finalize"));
}

BOOST_FIXTURE_TEST_CASE(a_feature_waits_for_the_last_shard, versioned_cluster) {
  decide();
  running = {1}; // It leads shard 0 and no other.
  for (int i = 0; i < 5; ++i)
    tick();
  BOOST_TEST(shared(1).shard_actors[0]->state().has(new_feature));
  BOOST_TEST(!troupe::actors::has_feature(shared(1), new_feature));
  running = {1, 2, 3};
  finish();
  BOOST_TEST(all_shards_have(3, newest_cluster_version));
}

BOOST_AUTO_TEST_CASE(a_finalization_survives_a_death_at_each_step) {
  // Node 1 leads shard 0, and node 2 has begun the finalization.
  for (const std::uint32_t victim : {1U, 2U})
    for (int steps = 0; steps < 3; ++steps) {
      BOOST_TEST_INFO_SCOPE("node " << victim << " after " << steps);
      versioned_cluster nodes;
      nodes.decide();
      for (int i = 0; i < steps; ++i)
        nodes.tick();
      nodes.kill(victim);
      nodes.finish();
      nodes.all.start(victim);
      check_rows(nodes.all);
      for (std::uint32_t node = 1; node <= three_nodes::count; ++node)
        BOOST_TEST(nodes.all_shards_have(node, newest_cluster_version));
    }
}

BOOST_AUTO_TEST_CASE(a_snapshot_brings_the_version_and_equal_checksums) {
  troupe::cluster::members::replica_options short_logs;
  short_logs.kept_bytes = 10'000;
  versioned_cluster nodes{short_logs};
  nodes.kill(1);
  nodes.all.advance(5s);
  nodes.decide();
  nodes.finish();
  auto& publisher = nodes.all.connect(2, {.id = "publisher"});
  for (int i = 0; i < 300; ++i) {
    publisher.publish("kept/" + std::to_string(i % 20), std::string(500, '.'),
                      {.retain = true});
    nodes.all.advance(20ms);
  }
  nodes.all.advance(3s);
  nodes.all.start(1);
  nodes.all.advance(3s);
  BOOST_TEST_REQUIRE(nodes.all.got_state(1));
  BOOST_TEST(nodes.all_shards_have(1, newest_cluster_version));
  nodes.request_checksums(1);
  nodes.all.advance(1s);
  nodes.check_equal_checksums(1);
}

BOOST_FIXTURE_TEST_CASE(checksums_agree_while_replicas_flush_at_other_times,
                        versioned_cluster) {
  decide();
  finish();
  auto& away =
    all.connect(1, {.id = "away", .clean_start = false, .expiry = 10'000});
  all.subscribe(away, "t/#");
  away.disconnect();
  auto& live =
    all.connect(3, {.id = "live", .clean_start = false, .expiry = 10'000});
  all.subscribe(live, "t/1");
  auto& publisher = all.connect(2, {.id = "publisher"});
  for (std::uint32_t i = 1; i <= 60; ++i) {
    publisher.publish("t/" + std::to_string(i % 7), std::to_string(i),
                      {.retain = i % 3 == 0});
    if (i % 20 == 10)
      request_checksums(i);
    all.advance(10ms);
    all.flush(1);
  }
  all.advance(1s);
  for (const std::uint64_t round : {10U, 30U, 50U})
    check_equal_checksums(round);
}

BOOST_FIXTURE_TEST_CASE(a_row_on_one_replica_changes_its_checksum,
                        versioned_cluster) {
  decide();
  finish();
  const troupe::storage::row stray{
    static_cast<std::uint8_t>(troupe::shard::row_family::inbound),
    troupe::shard::inbound_key(1, "stray", 1),
    troupe::shard::encode_inbound({1})};
  all.running_node(3).storage()->state().write(1, 0, {stray});
  request_checksums(1);
  all.advance(1s);
  auto differing = checksum(3, 1, 1).families;
  BOOST_TEST(differing.erase("inbound") == 1U);
  BOOST_TEST((differing == checksum(1, 1, 1).families));
}

BOOST_FIXTURE_TEST_CASE(only_the_latest_rounds_are_kept, versioned_cluster) {
  decide();
  finish();
  for (std::uint64_t round = 0; round <= replica_checksums::rounds_max;
       ++round) {
    request_checksums(round);
    all.advance(100ms);
  }
  auto& kept = all.running_node(1).storage()->checksums();
  BOOST_TEST(!kept.find(0, 0).has_value());
  BOOST_TEST(kept.find(0, 1).has_value());
}

// The log of an old cluster may have a member list, and no placement.
BOOST_AUTO_TEST_CASE(a_leader_that_has_applied_nothing_places_no_shard) {
  namespace members = troupe::cluster::members;
  constexpr troupe::cluster::links::node_id self{1};
  for (const bool has_applied : {true, false}) {
    versioned_cluster nodes;
    if (!has_applied)
      nodes.shared(1).records.replace({}, {});
    members::node_roster roster{self, {{self, "a", "a:7883"}}};
    roster.attach(nodes.shared(1));
    roster.maintain(nullptr, 3, "");
    nodes.all.advance(500ms);
    const auto& stored = nodes.shared(2).records;
    BOOST_TEST(stored.find(members::node_list::key).has_value());
    BOOST_TEST(members::read_placement(stored).has_value() == has_applied);
  }
}

BOOST_AUTO_TEST_SUITE_END()
