// The cut of a backup, with lagging replicas, load and dying leaders.

#include "actors/shards/backup/backup_cut.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/rules.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"
#include "tests/cluster/members/snapshot_content.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <set>

BOOST_AUTO_TEST_SUITE(backup_test)

using namespace troupe::test;
using troupe::actors::backup_cut;
using troupe::base::error_kind;
using troupe::cluster::members::letter_kind;

namespace {

constexpr std::size_t backup_shards = 4;

/// A topic or Client Identifier that hashes to the shard.
std::string name_in_shard(std::uint16_t number) {
  for (int i = 0;; ++i)
    if (auto name = "name" + std::to_string(i);
        troupe::shard::shard_of(name, backup_shards) == number)
      return name;
}

struct backup_cluster {
  backup_cluster() { follow_pauses(); }
  explicit backup_cluster(const cluster_shape& shape) : all(shape) {
    follow_pauses();
  }
  ~backup_cluster() { troupe::shard::break_rule(troupe::shard::rule::none); }
  backup_cluster(const backup_cluster&) = delete;
  backup_cluster& operator=(const backup_cluster&) = delete;

  void follow_pauses() {
    for (std::uint32_t i = 1; i <= all.size(); ++i)
      backup_cut::follow_pauses(all.running_node(i).shared());
    all.advance(100ms);
  }

  /// For a `backup_cut`.
  std::function<bool()> waiting() {
    return [this] {
      if (each_step)
        each_step();
      all.advance(5ms);
      return true;
    };
  }

  /// Keeps every shard busy from that node. Returns the publisher.
  client& publish_at_each_step(std::uint32_t node) {
    auto& publisher = all.connect(node, {.id = "busy"});
    each_step = [&publisher] {
      for (std::uint16_t i = 0; i < backup_shards; ++i)
        publisher.publish(name_in_shard(i), "load", {.retain = true});
    };
    return publisher;
  }

  /// Backs up a node whose shard 0 lags behind its other shards.
  snapshot_content back_up_lagging_node() {
    const auto leader = all.leader(0);
    const auto lagging = leader % three_nodes::count + 1;
    backup_cut cut{all.running_node(lagging).shared(), waiting()};
    BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
    all.hold_back(lagging);
    auto& device = all.connect(
      leader, {.id = name_in_shard(0), .clean_start = false, .expiry = 1'000});
    all.subscribe(device, "commands/#");
    device.publish(name_in_shard(0), "acknowledged", {.retain = true});
    all.advance(50ms);
    BOOST_REQUIRE(device.completed == 1U);
    each_step = [this, steps = 0]() mutable {
      if (++steps == 20)
        all.hold_back(0);
    };
    const auto snapshot = cut.take();
    all.hold_back(0);
    BOOST_REQUIRE(static_cast<bool>(snapshot));
    return snapshot_content{*snapshot};
  }

  three_nodes all;
  std::function<void()> each_step;
};

/// Five storing nodes, and an edge node that makes the backup.
struct placed_backup_cluster : backup_cluster {
  static constexpr std::uint32_t edge = 6;
  static constexpr std::size_t topics = 24;

  /// The rows of each shard take several parts.
  placed_backup_cluster()
    : backup_cluster(cluster_shape{.storing = 5, .edges = 1}) {
    auto& writer = all.connect(edge, {.id = "writer"});
    for (std::size_t i = 0; i < topics; ++i) {
      writer.publish("large/" + std::to_string(i), std::string(200'000, 'x'),
                     {.retain = true});
      all.advance(20ms);
    }
    BOOST_REQUIRE(writer.completed == topics);
  }

  std::size_t count_captures(std::uint32_t node) {
    std::size_t count = 0;
    for (auto* actor : all.running_node(node).shared().shard_actors)
      count += actor->backup().has_capture() ? 1 : 0;
    return count;
  }
};

} // namespace

BOOST_FIXTURE_TEST_CASE(a_lagging_replica_catches_up_before_the_cut,
                        backup_cluster) {
  auto content = back_up_lagging_node();
  BOOST_TEST(content.retained.contains(name_in_shard(0)));
  BOOST_TEST(content.outboxes_fit());
}

BOOST_FIXTURE_TEST_CASE(a_backup_without_the_pause_is_noticed, backup_cluster) {
  if (!troupe::shard::rules_can_break)
    return;
  troupe::shard::break_rule(troupe::shard::rule::backups_pause);
  auto content = back_up_lagging_node();
  BOOST_TEST(!content.retained.contains(name_in_shard(0)));
  BOOST_TEST(!content.outboxes_fit());
}

BOOST_FIXTURE_TEST_CASE(only_a_busy_cluster_is_paused, backup_cluster) {
  all.advance(1s);
  backup_cut cut{all.running_node(1).shared(), waiting()};
  BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
  BOOST_TEST(cut.take()->pause.count() == 0);
  auto& publisher = publish_at_each_step(2);
  const auto snapshot = cut.take();
  BOOST_REQUIRE(static_cast<bool>(snapshot));
  BOOST_TEST(snapshot->pause.count() > 0);
  BOOST_TEST(snapshot->pause.count() < 100);
  BOOST_TEST(snapshot->attempts == 1U);
  each_step = {};
  all.advance(20ms);
  const auto before = publisher.completed;
  publisher.publish("after", "the pause");
  all.advance(20ms);
  BOOST_TEST(publisher.completed == before + 1);
}

BOOST_FIXTURE_TEST_CASE(a_pause_that_nobody_ends_lasts_less_than_a_second,
                        backup_cluster) {
  auto& publisher = all.connect(2, {.id = "waiting"});
  auto& first = all.running_node(1);
  first.shared().records.put(
    std::string{backup_cut::record_key},
    std::to_string(static_cast<std::uint32_t>(first.options().life))
      + " paused",
    0, {});
  all.advance(10ms);
  publisher.publish("t", "late", {.retain = true}); // needs the log
  all.advance(700ms);
  BOOST_TEST(publisher.completed == 0U);
  all.advance(200ms);
  BOOST_TEST(publisher.completed == 1U);
}

BOOST_FIXTURE_TEST_CASE(a_leader_may_die_at_each_step_of_the_cut,
                        backup_cluster) {
  for (int fatal_step = 1; fatal_step <= 6; ++fatal_step)
    BOOST_TEST_CONTEXT("step " << fatal_step) {
      const auto victim = all.leader(0);
      const auto survivor = victim % three_nodes::count + 1;
      const auto topic = "before/" + std::to_string(fatal_step);
      auto& publisher = publish_at_each_step(survivor);
      publisher.publish(topic, "acknowledged", {.retain = true});
      all.advance(100ms);
      BOOST_REQUIRE(publisher.completed == 1U);
      const auto load = std::exchange(each_step, {});
      {
        backup_cut cut{all.running_node(survivor).shared(), waiting()};
        BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
        int steps = 0;
        each_step = [&] {
          if (++steps == fatal_step)
            all.kill(victim);
          load();
        };
        const auto snapshot = cut.take();
        each_step = {};
        BOOST_REQUIRE(steps >= fatal_step);
        BOOST_REQUIRE(static_cast<bool>(snapshot));
        snapshot_content content{*snapshot};
        BOOST_TEST(content.retained.contains(topic));
        BOOST_TEST(content.outboxes_fit());
      }
      all.start(victim);
      backup_cut::follow_pauses(all.running_node(victim).shared());
    }
}

BOOST_FIXTURE_TEST_CASE(a_cluster_makes_one_backup_at_a_time, backup_cluster) {
  backup_cut second{all.running_node(2).shared(), waiting()};
  {
    backup_cut first{all.running_node(1).shared(), waiting()};
    BOOST_REQUIRE(static_cast<bool>(first.reserve()));
    const auto refused = second.reserve();
    BOOST_REQUIRE(!refused);
    BOOST_TEST((refused.error().kind == error_kind::conflict));
  }
  BOOST_TEST(static_cast<bool>(second.reserve()));
}

BOOST_FIXTURE_TEST_CASE(a_dead_node_does_not_block_later_backups,
                        backup_cluster) {
  auto& first = all.running_node(1);
  first.shared().records.put(
    std::string{backup_cut::record_key},
    std::to_string(static_cast<std::uint32_t>(first.options().life)), 0, {});
  all.advance(100ms);
  backup_cut cut{all.running_node(2).shared(), waiting()};
  BOOST_TEST(!cut.reserve());
  all.kill(1);
  all.advance(3s);
  all.give_up(1);
  all.advance(100ms);
  BOOST_TEST(static_cast<bool>(cut.reserve()));
  BOOST_TEST(static_cast<bool>(cut.take()));
}

BOOST_FIXTURE_TEST_CASE(a_node_without_a_majority_makes_no_backup,
                        backup_cluster) {
  backup_cut cut{all.running_node(1).shared(), waiting()};
  BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
  all.cut(1);
  const auto snapshot = cut.take();
  BOOST_REQUIRE(!snapshot);
  BOOST_TEST((snapshot.error().kind == error_kind::unavailable));
}

BOOST_FIXTURE_TEST_CASE(an_edge_node_backs_up_a_busy_cluster_despite_losses,
                        placed_backup_cluster) {
  {
    backup_cut cut{all.running_node(edge).shared(), waiting()};
    BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
    publish_at_each_step(1);
    const auto snapshot = cut.take();
    each_step = {};
    BOOST_REQUIRE(static_cast<bool>(snapshot));
    std::size_t replies = 0;
    std::size_t bytes = 0;
    all.lose([&](std::uint32_t, const troupe::cluster::links::letter& sent) {
      if (troupe::cluster::members::kind_in(sent.channel)
          != letter_kind::backup_reply)
        return false;
      bytes += sent.bytes.size();
      return ++replies % 20 == 0;
    });
    snapshot_content content{*snapshot};
    all.lose({});
    BOOST_TEST(replies > 20U);
    BOOST_TEST(bytes < 100'000U); // The rows are compressed.
    for (std::size_t i = 0; i < topics; ++i)
      BOOST_TEST(content.retained.contains("large/" + std::to_string(i)));
    BOOST_TEST(content.outboxes_fit());
  }
  all.advance(100ms);
  for (std::uint32_t node = 1; node <= edge; ++node)
    BOOST_TEST(count_captures(node) == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_backup_prefers_the_replicas_of_its_own_node,
                        placed_backup_cluster) {
  const auto node = all.without_replica(1);
  std::size_t local = 0;
  for (std::uint16_t i = 0; i < backup_shards; ++i)
    local += all.has_replica(node, i) ? 1 : 0;
  all.advance(1s);
  backup_cut cut{all.running_node(node).shared(), waiting()};
  BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
  const auto snapshot = cut.take();
  BOOST_REQUIRE(static_cast<bool>(snapshot));
  BOOST_TEST(count_captures(node) == local);
  BOOST_TEST(snapshot_content{*snapshot}.retained.size() == topics);
}

BOOST_FIXTURE_TEST_CASE(another_cut_replaces_a_source_that_has_died,
                        placed_backup_cluster) {
  backup_cut cut{all.running_node(edge).shared(), waiting()};
  BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
  const auto first = cut.take();
  BOOST_REQUIRE(static_cast<bool>(first));
  all.kill(all.leader(1));
  BOOST_CHECK_THROW(snapshot_content{*first},
                    troupe::actors::backup_source_lost);
  const auto second = cut.take();
  BOOST_REQUIRE(static_cast<bool>(second));
  BOOST_TEST(snapshot_content{*second}.retained.size() == topics);
}

BOOST_FIXTURE_TEST_CASE(captured_rows_outlast_the_move_of_their_replica,
                        placed_backup_cluster) {
  backup_cut cut{all.running_node(edge).shared(), waiting()};
  BOOST_REQUIRE(static_cast<bool>(cut.reserve()));
  const auto snapshot = cut.take();
  BOOST_REQUIRE(static_cast<bool>(snapshot));
  const auto source = all.leader(1);
  all.leave(source);
  all.settle_placement();
  all.advance(2s);
  BOOST_REQUIRE(!all.has_replica(source, 1));
  BOOST_TEST(snapshot_content{*snapshot}.retained.size() == topics);
}

BOOST_FIXTURE_TEST_CASE(rows_are_freed_when_the_node_of_the_backup_has_died,
                        placed_backup_cluster) {
  const auto source = all.leader(1);
  auto& actor = *all.running_node(edge).shared().shard_actors[1];
  actor.here().post([&] { actor.backup().capture(source, {}); });
  all.advance(100ms);
  BOOST_REQUIRE(count_captures(source) == 1U);
  all.kill(edge);
  all.advance(troupe::actors::backup_port::idle_timeout + 2s);
  BOOST_TEST(count_captures(source) == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
