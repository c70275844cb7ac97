// Stories of publications that skip the log, and of claims that are granted
// before they are logged.

#include "tests/simulator/cluster/stories.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(unlogged_test)

using namespace troupe::simulator;
using troupe::protocol::retain_handling;
using troupe::shard::rule;

namespace {

bool is_granted(const stage& on, const client& reader) {
  for (const auto& x : on.seen().members)
    if (x.name == reader.shape().id)
      return !x.subscriptions.empty()
             && x.subscriptions.back().granted != not_yet;
  return false;
}

/// Three nodes in a random order. The first one leads the shard of "t", the
/// second one has a transient subscriber at each QoS, and any has the
/// publisher.
struct live_cast {
  explicit live_cast(stage& on)
    : leader(on.one_of(nodes::count)),
      follower((leader + 1 + on.one_of(2)) % nodes::count),
      third(nodes::count - leader - follower),
      home(on.chance(80) ? third : follower),
      writer(on.add({.id = "writer"})) {
    on.lead(leader, "t");
    on.come(writer, home);
    for (std::uint8_t level = 0; level < 3; ++level) {
      auto& reader = on.add({.id = "reader" + std::to_string(level)});
      on.come(reader, follower);
      reader.subscribe("t", static_cast<qos>(level),
                       retain_handling::do_not_send);
    }
    on.advance(milliseconds{1'000 + on.one_of(1'000)});
  }
  void publish(stage& on) {
    const auto level = on.chance(50) ? qos::at_least_once : qos::exactly_once;
    for (auto left = 1 + on.one_of(3); left != 0; --left)
      writer.publish("t", {.qos = level});
  }
  void fail_leader(stage& on) const {
    if (on.chance(60)) {
      on.crash(leader, on.chance(70));
    } else {
      on.pause(leader, true);
      on.advance(milliseconds{1 + on.one_of(4'000)});
      on.pause(leader, false);
    }
  }
  void end(stage& on) {
    on.heal();
    on.advance(milliseconds{on.one_of(3'000)});
    if (writer.connected())
      publish(on);
    on.end(third);
  }

  std::uint32_t leader;
  std::uint32_t follower;
  std::uint32_t third;
  std::uint32_t home; ///< of the publisher
  client& writer;
};

/// The leader is killed or paused at some point between a PUBLISH and its
/// acknowledgement.
void a_leader_fails_within_a_publication(stage& on) {
  live_cast cast{on};
  if (on.chance(40))
    on.cut(cast.follower, cast.leader);
  else if (on.chance(50))
    on.cut(cast.leader, cast.follower);
  cast.publish(on);
  on.work(on.one_of(16));
  cast.fail_leader(on);
  cast.end(on);
}

/// The subscribers' node is silent for so long that the leader stops waiting
/// for it. Then the leader may fail, with the only copies of the messages.
void a_receiver_falls_behind(stage& on) {
  live_cast cast{on};
  on.cut(cast.leader, cast.follower);
  for (int i = 0; i < 3; ++i) {
    cast.publish(on);
    on.advance(milliseconds{300 + on.one_of(700)});
  }
  if (on.chance(70))
    cast.fail_leader(on);
  cast.end(on);
}

/// The subscribers' node reaches the next leader later than the publisher's.
void a_receiver_attaches_late(stage& on) {
  live_cast cast{on};
  on.cut(cast.follower, cast.third);
  on.cluster().hand_over(cast.third,
                         troupe::shard::shard_of("t", nodes::shards));
  on.advance(milliseconds{1 + on.one_of(200)});
  cast.publish(on);
  on.advance(milliseconds{1 + on.one_of(600)});
  cast.end(on);
}

/// A leader is replaced and does not know it. A client subscribes through the
/// next leader, and then a client of the deposed one publishes.
void a_deposed_leader_gets_a_publication(stage& on) {
  const auto deposed = on.one_of(nodes::count);
  const auto other = (deposed + 1 + on.one_of(2)) % nodes::count;
  auto& writer = on.add({.id = "writer"});
  auto& reader = on.add({.id = "reader"});
  on.lead(deposed, "t");
  on.come(writer, deposed);
  on.come(reader, other);
  on.advance(milliseconds{1'000 + on.one_of(1'000)});
  on.isolate(deposed);
  on.cluster().suspect(deposed);
  reader.subscribe("t", qos::at_least_once, retain_handling::do_not_send);
  on.expect("SUBACK comes", [&] { return is_granted(on, reader); });
  on.work(1);
  writer.publish("t", {.qos = qos::at_least_once});
  on.advance(milliseconds{1 + on.one_of(2'000)});
  on.end(other);
}

/// A publisher alternates retained and plain messages while a durable filter
/// comes and goes, logs stall, and the leader may fail.
void a_publisher_changes_ways(stage& on) {
  live_cast cast{on};
  auto& durable = on.add({.id = "durable", .expiry = 3'600});
  on.come(durable, cast.third);
  const auto fatal_round = on.one_of(12);
  for (std::uint32_t round = 0; round < 8; ++round) {
    if (on.chance(30))
      durable.subscribe("t", qos::at_least_once, retain_handling::do_not_send);
    else if (on.chance(60))
      durable.unsubscribe("t");
    if (const auto slow = on.one_of(6); slow < nodes::count)
      on.stall_log(slow, milliseconds{1 + on.one_of(100)});
    for (auto left = 2 + on.one_of(3); left != 0; --left) {
      cast.writer.publish("t", {.retain = on.chance(40)});
      on.work(on.one_of(4));
    }
    if (round == fatal_round)
      cast.fail_leader(on);
    on.advance(milliseconds{on.one_of(200)});
  }
  cast.end(on);
}

/// A client has CONNACK, and its shard's leader is cut off, perhaps before it
/// has logged the claim. The client publishes, connects to another node, and
/// publishes again.
void a_leader_fails_within_an_early_claim(stage& on) {
  const auto leader = on.one_of(nodes::count);
  const auto other = (leader + 1 + on.one_of(2)) % nodes::count;
  const auto third = nodes::count - leader - other;
  const auto topic = stage::in_another_shard("t/", "device");
  auto& reader = on.add({.id = "reader", .expiry = 3'600});
  auto& device = on.add({.id = "device"});
  on.lead(other, topic);
  on.lead(leader, "device");
  on.come(reader, other);
  reader.subscribe(topic, qos::at_least_once, retain_handling::do_not_send);
  on.advance(milliseconds{1'000 + on.one_of(1'000)});
  const auto home = on.chance(60) ? leader : third;
  on.dial(device, home);
  for (auto left = on.chance(70) ? 30 : on.one_of(12);
       left != 0 && !device.connected(); --left)
    on.work(1);
  if (on.chance(30))
    on.advance(milliseconds{on.one_of(12)});
  on.isolate(leader);
  if (device.connected())
    device.publish(topic, {.qos = qos::at_least_once});
  on.work(on.one_of(8));
  if (home != leader && on.chance(60))
    on.crash(leader, true);
  on.cluster().suspect(leader);
  on.advance(milliseconds{1 + on.one_of(500)});
  on.come(device, other);
  device.publish(topic, {.qos = qos::at_least_once});
  on.advance(milliseconds{1 + on.one_of(2'000)});
  on.end(other);
}

/// Any node fails at some step of a finalization, while messages flow.
void a_node_fails_within_a_finalization(stage& on) {
  live_cast cast{on};
  on.lead(on.chance(50) ? cast.leader : cast.third,
          stage::in_another_shard("other", "t"));
  on.cluster().finalize();
  const auto fatal_step = on.one_of(10);
  for (std::uint32_t step = 0; step < 16; ++step) {
    cast.publish(on);
    if (step == fatal_step) {
      on.work(on.one_of(12));
      cast.fail_leader(on);
    }
    on.advance(250ms);
  }
  on.expect("the version is active",
            [&] { return on.cluster().is_finalized(); });
  cast.end(on);
}

/// One leader after another is killed, and the subscribers stay on their node.
void leaders_are_killed_in_turn(stage& on) {
  live_cast cast{on};
  if (cast.home != cast.follower)
    on.come(cast.writer, cast.follower);
  for (int kills = 0; kills < 6 && on.sound(); ++kills) {
    const auto victim = kills % 2 == 0 ? cast.leader : cast.third;
    on.lead(victim, "t");
    cast.publish(on);
    on.work(on.one_of(12));
    on.crash(victim, true);
    cast.publish(on);
    on.advance(2s);
    on.cluster().start(victim);
    on.advance(2s);
  }
  on.end(cast.third);
  const auto& all = on.seen().members;
  BOOST_TEST(std::all_of(all.begin() + 1, all.end(),
                         [](const member& x) { return x.connection == 0; }),
             "a subscriber was disconnected\n"
               << on.report());
}

} // namespace

BOOST_AUTO_TEST_CASE(a_publication_outlasts_its_leader) {
  auto sums = ends_well(a_leader_fails_within_a_publication);
  BOOST_TEST(sums.counted["cluster.unlogged.sent"] > 0U);
}

BOOST_AUTO_TEST_CASE(live_subscribers_miss_nothing_while_leaders_are_killed) {
  auto sums = ends_well(leaders_are_killed_in_turn);
  BOOST_TEST(sums.counted["cluster.unlogged.repeated"] > 0U);
  for (const auto owed : sums.judged.transient)
    BOOST_TEST(owed >= 12U);
}

BOOST_AUTO_TEST_CASE(a_puback_before_the_receivers_confirm_is_noticed) {
  notices(rule::pubacks_wait_for_receivers, a_leader_fails_within_a_publication,
          "I6");
}

BOOST_AUTO_TEST_CASE(a_delivered_repetition_is_noticed) {
  notices(rule::repetitions_are_dropped, a_leader_fails_within_a_publication,
          "I2");
}

BOOST_AUTO_TEST_CASE(
  a_node_that_is_behind_gets_its_copies_or_ends_its_clients) {
  auto sums = ends_well(a_receiver_falls_behind);
  BOOST_TEST(sums.counted["cluster.feed.behind_marks"] > 0U);
}

BOOST_AUTO_TEST_CASE(skipping_a_node_without_a_logged_mark_is_noticed) {
  notices(rule::behind_is_logged, a_receiver_falls_behind, "I6");
}

BOOST_AUTO_TEST_CASE(a_leader_keeps_copies_for_a_node_that_has_not_attached) {
  ends_well(a_receiver_attaches_late);
}

BOOST_AUTO_TEST_CASE(no_unlogged_copies_for_an_unattached_node_are_noticed) {
  notices(rule::windows_have_copies, a_receiver_attaches_late, "I6");
}

BOOST_AUTO_TEST_CASE(a_deposed_leader_acknowledges_nothing) {
  ends_well(a_deposed_leader_gets_a_publication);
}

BOOST_AUTO_TEST_CASE(a_missing_proof_of_the_term_is_noticed) {
  notices(rule::terms_are_proven, a_deposed_leader_gets_a_publication, "I6");
}

BOOST_AUTO_TEST_CASE(logged_and_unlogged_messages_keep_their_order) {
  auto sums = ends_well(a_publisher_changes_ways);
  BOOST_TEST(sums.counted["cluster.unlogged.sent"] > 0U);
  BOOST_TEST(sums.judged.ordered > 50U);
}

BOOST_AUTO_TEST_CASE(a_change_of_way_with_unfinished_messages_is_noticed) {
  notices(rule::ways_change_when_finished, a_publisher_changes_ways, "I3");
}

BOOST_AUTO_TEST_CASE(an_early_claim_outlasts_its_leader) {
  auto sums = ends_well(a_leader_fails_within_an_early_claim);
  BOOST_TEST(sums.counted["claims.early"] > 0U);
}

BOOST_AUTO_TEST_CASE(a_publish_before_its_claim_is_committed_is_noticed) {
  notices(rule::publishes_wait_for_claims, a_leader_fails_within_an_early_claim,
          "I3");
}

BOOST_AUTO_TEST_CASE(a_finalization_outlasts_a_leader_and_loses_no_message) {
  auto sums =
    ends_well(a_node_fails_within_a_finalization,
              {.settings_differ = false, .version = released_version});
  BOOST_TEST(sums.counted["cluster.unlogged.sent"] > 0U);
}

BOOST_AUTO_TEST_SUITE_END()
