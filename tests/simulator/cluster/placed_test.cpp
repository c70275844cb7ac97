// Stories of edge nodes, and of replicas that move between storing nodes.

#include "tests/cluster/members/snapshot_content.hpp"
#include "tests/simulator/cluster/stories.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>
#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(placed_test)

using namespace troupe::simulator;
using troupe::protocol::retain_handling;
using troupe::shard::rule;
using troupe::test::cluster_shape;

namespace {

nodes_shape placed(const cluster_shape& cluster) {
  return {.cluster = cluster};
}

/// Node 3 is the edge node.
const auto with_an_edge = placed({.edges = 1});
const auto with_a_spare = placed({.edges = 1, .spare = 1});
/// Node 4 is the edge node.
const auto four_storing = placed({.storing = 4, .edges = 1});

std::uint32_t edge_node(stage& on) {
  std::uint32_t node = 0;
  while (!on.cluster().is_edge(node))
    ++node;
  return node;
}

/// Clients on the edge node, whose messages use every shard, with and without
/// the log.
struct edge_load {
  explicit edge_load(stage& on)
    : edge(edge_node(on)),
      writer(on.add({.id = "writer", .expiry = 3'600})) {
    auto& durable = on.add({.id = "durable", .expiry = 3'600});
    auto& transient = on.add({.id = "transient"});
    for (auto* x : {&writer, &durable, &transient})
      on.come(*x, edge);
    durable.subscribe("stored/+", qos::exactly_once,
                      retain_handling::do_not_send);
    transient.subscribe("+/+", qos::at_least_once,
                        retain_handling::do_not_send);
    on.advance(1s);
  }
  /// Publishes about five times a second until `holds`, or for `most`.
  void run(stage& on, milliseconds most,
           const std::function<bool()>& holds = {}) {
    for (; most > 0ms && on.sound() && !(holds && holds()); most -= 200ms) {
      const auto level = std::to_string(on.one_of(8));
      if (writer.connected() && writer.under_way() < 10) {
        writer.publish("stored/" + level, {.qos = qos::exactly_once});
        writer.publish("live/" + level, {.qos = qos::at_least_once});
      }
      on.wait(200ms, [&] { return holds && holds(); });
    }
  }

  std::uint32_t edge;
  client& writer;
};

/// Kills or pauses a storing node at some point of the moves that have begun.
void fail_during_moves(stage& on, edge_load& load) {
  auto& cluster = on.cluster();
  load.run(on, 10s, [&] { return !cluster.unfinished_change().empty(); });
  load.run(on, milliseconds{on.one_of(4'000)});
  on.advance(milliseconds{on.one_of(200)});
  on.work(on.one_of(6));
  auto victim = on.one_of(cluster.size());
  if (on.chance(50))
    victim =
      cluster.leader(static_cast<std::uint16_t>(on.one_of(nodes::shards)))
        .value_or(victim);
  if (cluster.is_edge(victim) || !cluster.runs(victim))
    return;
  if (on.chance(60))
    on.crash(victim, on.chance(70));
  else
    on.pause(victim, true);
  load.run(on, milliseconds{on.one_of(6'000)});
}

void a_node_joins(stage& on) {
  edge_load load{on};
  const auto spare = on.cluster().size() - 1;
  const auto before = on.cluster().changes();
  on.cluster().join(spare);
  fail_during_moves(on, load);
  on.end(load.edge);
  on.expect("replicas move",
            [&] { return on.cluster().changes().removed > before.removed; });
}

void a_node_leaves(stage& on) {
  edge_load load{on};
  const auto leaving = on.one_of(4);
  on.cluster().leave(leaving);
  fail_during_moves(on, load);
  on.end(load.edge);
  on.expect("the node is removed", [&] { return !on.cluster().up(leaving); });
}

/// A storing node never returns. When its replicas have been replaced, the
/// cluster serves without a second one.
void a_lost_node_is_replaced(stage& on) {
  edge_load load{on};
  const auto lost = on.one_of(4);
  on.crash(lost, on.chance(50));
  on.cluster().abandon(lost);
  load.run(on, 5s);
  on.finish_changes();
  on.crash((lost + 1 + on.one_of(3)) % 4, on.chance(50));
  load.writer.publish("stored/last", {.qos = qos::exactly_once});
  load.run(on, 2s);
  on.expect("the cluster serves", [&] { return load.writer.under_way() == 0; });
  on.end(load.edge);
}

/// The only client of an edge node is silent while its shard changes leaders.
void an_idle_edge_node_finds_the_next_leader(stage& on) {
  const auto first = on.one_of(nodes::count);
  const auto next = (first + 1 + on.one_of(2)) % nodes::count;
  auto& reader = on.add({.id = "reader"});
  auto& writer = on.add({.id = "writer"});
  on.lead(first, "t");
  on.come(reader, edge_node(on));
  on.come(writer, next);
  reader.subscribe("t", qos::at_least_once, retain_handling::do_not_send);
  on.advance(milliseconds{2'000 + on.one_of(2'000)});
  on.pause(first, true);
  on.expect("another node leads", [&] {
    return on.cluster()
      .leader(troupe::shard::shard_of("t", nodes::shards))
      .has_value();
  });
  writer.publish("t", {.qos = qos::at_least_once});
  on.advance(700ms);
  if (on.seen().deliveries == 0)
    on.violated("live", "the message takes more than 700 ms");
  on.end(next);
}

/// An edge node and the leader of shard 0 are cut off from the majority, which
/// declares both dead.
void an_edge_node_is_left_with_a_minority(stage& on) {
  const auto edge = edge_node(on);
  const auto alone = on.cluster().leader(0).value();
  const auto other = (alone + 1 + on.one_of(2)) % nodes::count;
  auto& watcher = on.add({.id = "watcher", .expiry = 3'600});
  auto& device = on.add({.id = "device", .expiry = 3'600});
  on.come(watcher, other);
  watcher.subscribe("will/+", qos::exactly_once, retain_handling::do_not_send);
  on.come(device, edge, 0);
  on.advance(milliseconds{1 + on.one_of(3'000)});
  for (std::uint32_t node = 0; node < nodes::count; ++node)
    for (const auto minor : {alone, edge})
      if (node != alone) {
        on.cut(node, minor);
        on.cut(minor, node);
      }
  on.cluster().suspect(alone);
  on.advance(20s);
  on.expect("the node ends its client", [&] { return !device.open(); });
  on.expect("the Will comes",
            [&] { return on.seen().wills.front().came == 1; });
  on.end(other);
}

/// An edge node makes a backup while shards send each other commands. It
/// reaches one node late, and a leader may fail at any step.
void an_edge_node_makes_a_backup(stage& on) {
  using troupe::actors::backup_cut;
  const auto edge = edge_node(on);
  const auto home = on.one_of(nodes::count);
  const auto victim = (home + 1 + on.one_of(2)) % nodes::count;
  auto& device = on.add({.id = "device", .expiry = 3'600});
  on.lead(home, "device");
  on.lead(victim, stage::in_another_shard("t", "device"));
  on.come(device, home);
  for (int i = 0; i < 8; ++i)
    device.publish("kept/" + std::to_string(i), {.retain = true});
  on.expect("all is acknowledged", [&] { return device.under_way() == 0; });
  // After the loss of a source, the next cut finds the cluster idle.
  const auto fatal_step = on.chance(50) ? 1 + on.one_of(40) : 0;
  std::uint32_t step = 0;
  bool is_taking = false;
  const auto load = [&] {
    if (is_taking && ++step == 10)
      on.heal();
    if (is_taking && step == fatal_step && on.cluster().up(victim))
      on.crash(victim, true);
    if (is_taking && step < 40)
      device.subscribe("t/" + std::to_string(step) + "/#", qos::at_least_once,
                       retain_handling::do_not_send);
    on.advance(5ms);
    return on.sound();
  };
  {
    backup_cut cut{on.cluster().on(edge).node().shared(), load};
    if (!cut.reserve())
      return on.violated("live", "the backup cannot begin");
    is_taking = true;
    on.cut(edge, victim);
    for (int attempt = 0;; ++attempt)
      try {
        const auto snapshot = cut.take();
        if (!snapshot)
          return on.violated("live", snapshot.error().message);
        troupe::test::snapshot_content content{*snapshot};
        if (content.retained.size() != 8 || !content.outboxes_fit())
          on.violated("C9", "the backup is not of one instant");
        break;
      } catch (const troupe::actors::backup_source_lost&) {
        if (attempt == 1)
          throw;
      }
  }
  on.end(home);
}

/// It gets a snapshot of shard 0, and the new shards need it for a majority.
void a_node_misses_a_split(stage& on) {
  auto& cluster = on.cluster();
  const auto stays = on.one_of(nodes::count);
  const auto misses = (stays + 1) % nodes::count;
  auto& reader = on.add({.id = "reader", .expiry = 3'600});
  on.come(reader, stays);
  reader.subscribe("stored/+", qos::at_least_once,
                   retain_handling::do_not_send);
  on.advance(500ms);
  reader.disconnect(reason_code::success);
  auto& writer = on.add({.id = "writer"});
  on.come(writer, stays);
  const auto write = [&] {
    for (int i = 0; i < 16; ++i) {
      writer.publish("stored/" + std::to_string(i), {.padding = 3'000});
      on.expect("a message is acknowledged",
                [&] { return writer.under_way() == 0; });
    }
  };
  on.crash(misses, true);
  cluster.split({.shards = nodes::shards});
  on.advance(15s);
  // The entry of the cut has declared the node dead. A claim in each shard
  // makes all others check that they know it.
  for (int i = 0; i < 16; ++i) {
    auto& visitor = on.add({.id = "visitor" + std::to_string(i)});
    on.come(visitor, stays);
    visitor.disconnect(reason_code::success);
  }
  for (int i = 0; i < 8; ++i) { // Shard 0 trims its log.
    write();
    on.advance(1s);
  }
  writer.disconnect(reason_code::success);
  on.crash((stays + 2) % nodes::count, true);
  cluster.start(misses);
  if (on.chance(50)) {
    on.advance(milliseconds{on.one_of(4'000)});
    on.crash(misses, true);
    cluster.start(misses);
  }
  on.advance(15s);
  on.come(writer, stays);
  write();
  on.end(stays);
}

/// The entry that ends the silent node also cuts the shard.
void a_split_waits_for_a_dead_node(stage& on) {
  auto& cluster = on.cluster();
  const auto dies = on.one_of(nodes::count);
  const auto stays = (dies + 1) % nodes::count;
  on.crash(dies);
  cluster.split({.shards = nodes::shards});
  on.advance(15s);
  on.expect("the split ends", [&] { return !cluster.is_splitting(); });
  // A claim in shard 0 makes the other shards check that they know of the end.
  for (int i = 0; i < 32 && on.sound(); ++i) {
    auto& writer = on.add({.id = "writer" + std::to_string(i)});
    on.come(writer, stays);
    writer.publish("live/" + std::to_string(i), {.qos = qos::at_least_once});
    on.expect("a message is acknowledged",
              [&] { return writer.under_way() == 0; });
  }
  on.end(stays);
}

} // namespace

BOOST_AUTO_TEST_CASE(replicas_move_to_a_new_node_while_a_node_fails) {
  const auto sums = ends_well(a_node_joins, with_a_spare);
  BOOST_TEST(sums.judged.durable > 0U);
  BOOST_TEST(sums.judged.transient[1] > 0U);
}

BOOST_AUTO_TEST_CASE(replicas_move_from_a_leaving_node_while_a_node_fails) {
  ends_well(a_node_leaves, four_storing);
}

BOOST_AUTO_TEST_CASE(the_replicas_of_a_lost_node_are_replaced) {
  ends_well(a_lost_node_is_replaced, four_storing);
}

BOOST_AUTO_TEST_CASE(a_node_that_has_missed_a_split_votes_in_the_new_shards) {
  ends_well(
    a_node_misses_a_split,
    {.settings_differ = false, .cluster = cluster_shape{}, .shards = 1});
}

BOOST_AUTO_TEST_CASE(new_shards_take_messages_after_a_death_ends_the_split) {
  ends_well(
    a_split_waits_for_a_dead_node,
    {.settings_differ = false, .cluster = cluster_shape{}, .shards = 1});
}

BOOST_AUTO_TEST_CASE(a_move_that_removes_before_it_adds_is_noticed) {
  notices(rule::moves_add_first, a_node_joins, "replicas: C8", with_a_spare);
}

BOOST_AUTO_TEST_CASE(a_voter_that_closes_its_replica_is_noticed) {
  notices(rule::replicas_outlive_their_votes, a_node_joins, "replicas: C8",
          with_a_spare);
}

BOOST_AUTO_TEST_CASE(a_new_leader_announces_itself_to_an_edge_node) {
  ends_well(an_idle_edge_node_finds_the_next_leader, with_an_edge);
}

BOOST_AUTO_TEST_CASE(a_leader_that_does_not_announce_itself_is_noticed) {
  notices(rule::leaders_announce_themselves,
          an_idle_edge_node_finds_the_next_leader, "live", with_an_edge);
}

BOOST_AUTO_TEST_CASE(an_edge_node_without_a_majority_ends_its_clients_first) {
  ends_well(an_edge_node_is_left_with_a_minority, with_an_edge);
}

BOOST_AUTO_TEST_CASE(a_lease_from_a_deposed_leader_is_noticed) {
  notices(rule::leases_need_a_majority, an_edge_node_is_left_with_a_minority,
          "I7", with_an_edge);
}

BOOST_AUTO_TEST_CASE(a_backup_is_of_one_instant_although_a_leader_fails) {
  ends_well(an_edge_node_makes_a_backup, with_an_edge);
}

BOOST_AUTO_TEST_CASE(a_backup_without_the_pause_is_noticed) {
  notices(rule::backups_pause, an_edge_node_makes_a_backup, "C9", with_an_edge);
}

BOOST_AUTO_TEST_SUITE_END()
