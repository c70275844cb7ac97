// Short stories of three nodes: nothing is wrong in them, and each finds a rule
// that is broken, which a run would seldom do.

#include "tests/simulator/cluster/stories.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(stories_test)

using namespace troupe::simulator;
using troupe::protocol::retain_handling;
using troupe::shard::rule;

namespace {

/// The node of somebody who subscribes does not reach the leader of the topic's
/// shard. Whoever sees the SUBACK publishes, and that node ends before it has
/// the message.
void somebody_subscribes(stage& on) {
  const auto here = on.one_of(nodes::count);
  const auto there = (here + 1 + on.one_of(2)) % nodes::count;
  const auto left = nodes::count - here - there;
  std::string topic;
  do
    topic = "t/" + std::to_string(on.one_of(10));
  while (on.same_shard(topic, "reader"));
  auto& reader = on.add({.id = "reader", .expiry = 3'600});
  auto& writer = on.add({.id = "writer"});
  on.lead(here, "reader");
  on.lead(there, topic);
  on.come(reader, here);
  on.come(writer, there);
  on.advance(100ms); // Its early claim is committed before a link is cut.
  const auto part = [&] {
    on.cut(here, there);
    on.cut(there, here);
  };
  const auto& of = on.seen();
  const auto granted = [&] {
    return of.members.front().subscriptions.front().granted != not_yet;
  };
  // A SUBSCRIBE first waits for the node to catch up with the topic's shard.
  // Two stalled logs let the link fail after that, but before the commit.
  const bool has_caught_up = on.chance(70);
  if (has_caught_up) {
    on.stall_log(here, 50ms);
    on.stall_log(left, 50ms);
  } else {
    part();
  }
  reader.subscribe(on.chance(50) ? topic : "t/+", qos::at_least_once,
                   retain_handling::do_not_send);
  if (has_caught_up) {
    on.advance(milliseconds{on.one_of(40)});
    part();
  }
  if (!on.wait(milliseconds{1 + on.one_of(300)}, granted)) {
    on.heal();
    on.expect("SUBACK comes", granted);
    part();
  }
  writer.publish(topic,
                 {.qos = on.chance(50) ? qos::at_least_once : qos::exactly_once,
                  .retain = on.chance(50)});
  on.expect("the publication is acknowledged",
            [&] { return of.publications.front().accepted != not_yet; });
  on.crash(here);
  on.end(left);
}

/// A node is cut off from the others for good, one way or both. Clients reach
/// it, and it them.
void a_node_is_cut_off(stage& on) {
  const auto alone = on.one_of(nodes::count);
  const auto other = (alone + 1 + on.one_of(2)) % nodes::count;
  auto& watcher = on.add({.id = "watcher", .expiry = 3'600});
  auto& client = on.add({.id = "client", .expiry = 3'600});
  on.come(watcher, other);
  watcher.subscribe("will/+", qos::exactly_once, retain_handling::do_not_send);
  on.come(client, alone, 0);
  on.advance(milliseconds{1 + on.one_of(3'000)});
  const bool in = on.chance(70);
  const bool out = !in || on.chance(70);
  for (std::uint32_t i = 0; i < nodes::count; ++i) {
    if (i != alone && in)
      on.cut(i, alone);
    if (i != alone && out)
      on.cut(alone, i);
  }
  client.publish("t", {.qos = qos::at_least_once});
  on.advance(30s);
  const auto& of = on.seen();
  BOOST_TEST((of.publications.front().accepted == not_yet), on.report());
  on.expect("the node ends its client", [&] { return !client.open(); });
  on.expect("the Will comes", [&] { return of.wills.front().came == 1; });
  on.end(other);
}

/// A client leaves the node that leads its shard. The followers' disks are
/// slow, so the leader logs the release again after a second, and then applies
/// the first one. All replicas have to report the same second entry.
void a_release_is_logged_twice(stage& on) {
  const auto leader = on.one_of(nodes::count);
  auto& client = on.add({.id = "client", .expiry = 3'600});
  const auto repeated = [&] { return on.situations().repeated_releases != 0; };
  // The leader may step down first, since its followers do not answer.
  for (int attempt = 0; attempt < 10 && !repeated(); ++attempt) {
    on.lead(leader, "client");
    on.come(client, leader);
    client.subscribe("t", qos::at_least_once, retain_handling::do_not_send);
    on.advance(milliseconds{100 + on.one_of(1'000)});
    for (std::uint32_t i = 0; i < nodes::count; ++i)
      if (i != leader)
        on.stall_log(i, 1'100ms);
    client.cut(0, true);
    on.advance(3s);
  }
  on.expect("the leader logs a release twice", repeated);
  on.end(leader);
}

/// Connects a watcher of all Wills, and devices whose Wills have that delay.
/// @returns the watcher, followed by the devices.
std::vector<client*> add_devices(stage& on, std::uint32_t watcher_node,
                                 std::uint32_t node, std::uint32_t will_delay) {
  std::vector all{&on.add({.id = "watcher", .expiry = 3'600})};
  on.come(*all.front(), watcher_node);
  all.front()->subscribe("will/+", qos::exactly_once,
                         retain_handling::do_not_send);
  for (int i = 0; i < 6; ++i) {
    // After a crash, a durable session's first QoS 2 message waits for all
    // shards, so only a transient session's could overtake the Will.
    const std::uint32_t expiry = will_delay == 0 && i % 2 != 0 ? 0 : 3'600;
    all.push_back(
      &on.add({.id = "device" + std::to_string(i), .expiry = expiry}));
    on.come(*all.back(), node, will_delay);
  }
  on.advance(milliseconds{100 + on.one_of(1'000)});
  return all;
}

void expect_all_wills(stage& on) {
  const auto& wills = on.seen().wills;
  on.expect("all Wills come", [&] {
    return std::all_of(wills.begin(), wills.end(),
                       [](const will& x) { return x.came == 1; });
  });
}

/// A node is killed. Its devices connect to the others at once, and publish to
/// their Will Topics as soon as they have CONNACK.
void devices_return_after_their_node_died(stage& on) {
  const auto dead = on.one_of(nodes::count);
  const auto survivor = [&] {
    return (dead + 1 + on.one_of(2)) % nodes::count;
  };
  const auto clients = add_devices(on, survivor(), dead, 0);
  on.crash(dead, on.chance(70));
  for (std::size_t i = 1; i < clients.size(); ++i)
    on.dial(*clients[i], survivor());
  for (const auto* x : clients)
    on.expect(x->shape().id + " is served", [&] { return x->connected(); });
  expect_all_wills(on);
  on.end(survivor());
}

/// Devices with delayed Wills end while their node has no majority. Some
/// seconds after the majority is back, another node is killed and stays down.
void devices_end_without_a_majority(stage& on) {
  const auto home = on.one_of(nodes::count);
  const auto dead = (home + 1 + on.one_of(2)) % nodes::count;
  const auto third = nodes::count - home - dead;
  const auto clients = add_devices(on, on.chance(50) ? home : third, home, 2);
  const bool by_pause = on.chance(50);
  for (const auto other : {dead, third})
    if (by_pause) {
      on.pause(other, true);
    } else {
      on.cut(other, home);
      on.cut(home, other);
      on.cut(other, other == dead ? third : dead);
    }
  for (std::size_t i = 1; i < clients.size(); ++i) {
    on.advance(milliseconds{1 + on.one_of(1'200)});
    clients[i]->drop();
  }
  on.heal();
  on.pause(dead, false);
  on.pause(third, false);
  on.advance(milliseconds{1 + on.one_of(7'000)});
  on.crash(dead, on.chance(70));
  on.advance(15s);
  if (!clients.front()->open()) // its node's lease ran out
    on.come(*clients.front(), home);
  expect_all_wills(on);
}

/// Three nodes in a random order. The first one leads the shard of "t", and the
/// second one has a durable and a transient subscriber of that topic.
struct feed_cast {
  explicit feed_cast(stage& on)
    : leader(on.one_of(nodes::count)),
      follower((leader + 1 + on.one_of(2)) % nodes::count),
      third(nodes::count - leader - follower),
      durable(on.add({.id = "durable", .expiry = 3'600})),
      transient(on.add({.id = "transient"})),
      writer(on.add({.id = "writer"})) {
    on.lead(leader, "t");
    on.come(writer, third);
    for (auto* reader : {&durable, &transient}) {
      on.come(*reader, follower);
      reader->subscribe("t", qos::exactly_once, retain_handling::do_not_send);
    }
    on.advance(milliseconds{1'000 + on.one_of(1'000)});
  }
  void publish(stage& on, std::size_t padding = 0) {
    writer.publish("t", {.qos = qos::exactly_once, .padding = padding});
    on.expect("the publication is acknowledged", [&] {
      return on.seen().publications.back().accepted != not_yet;
    });
  }

  std::uint32_t leader;
  std::uint32_t follower;
  std::uint32_t third;
  client& durable;
  client& transient;
  client& writer;
};

/// The leader is killed or paused at some point between a PUBLISH and the
/// confirmation of its frame.
void a_leader_fails_within_a_feed(stage& on) {
  feed_cast cast{on};
  if (on.chance(60))
    on.cut(cast.follower, cast.leader);
  if (on.chance(50))
    on.cut(cast.leader, cast.follower);
  if (on.chance(30))
    on.cut(cast.leader, cast.third);
  for (auto left = 1 + on.one_of(3); left != 0; --left) {
    cast.writer.publish("t", {.qos = qos::exactly_once});
    on.advance(milliseconds{on.one_of(50)});
  }
  if (on.chance(60)) {
    on.crash(cast.leader, on.chance(70));
  } else {
    on.pause(cast.leader, true);
    on.advance(milliseconds{1 + on.one_of(6'000)});
    on.pause(cast.leader, false);
  }
  on.heal();
  cast.publish(on);
  on.end(cast.third);
}

/// A node is cut off for longer than its leader's window reaches.
void a_feed_overflows(stage& on) {
  feed_cast cast{on};
  for (const auto other : {cast.leader, cast.third}) {
    on.cut(other, cast.follower);
    on.cut(cast.follower, other);
  }
  for (int i = 0; i < 12; ++i)
    cast.publish(on, 20'000);
  on.advance(4s);
  on.heal();
  on.advance(milliseconds{1 + on.one_of(3'000)});
  cast.publish(on);
  on.end(cast.third);
}

/// The last subscribers of a filter on a node leave, and one of them returns
/// while the route is about to be removed.
void a_route_returns(stage& on) {
  feed_cast cast{on};
  cast.durable.unsubscribe("t");
  cast.transient.unsubscribe("t");
  on.advance(milliseconds{50 + on.one_of(2'500)});
  cast.transient.subscribe("t", qos::exactly_once,
                           retain_handling::do_not_send);
  for (int i = 0; i < 3; ++i) {
    on.advance(milliseconds{100 + on.one_of(1'500)});
    cast.publish(on);
  }
  on.end(cast.third);
}

/// A client discards its session, subscribes again and resumes, while the
/// topic's shard cannot hear that the old session has ended.
void a_session_resumes_after_a_clean_start(stage& on) {
  const auto topic = stage::in_another_shard("old/", "device");
  auto& device = on.add({.id = "device", .expiry = 3'600});
  auto& writer = on.add({.id = "writer"});
  on.lead(0, "device");
  on.lead(1, topic);
  on.come(writer, 2);
  on.come(device, 2);
  device.subscribe(topic, qos::at_least_once, retain_handling::do_not_send);
  on.advance(100ms);
  device.drop();
  writer.publish(topic, {});
  on.advance(100ms);
  on.cut(0, 1);
  device.connect(on.cluster().on(2).attach(0), true, {});
  if (!on.wait(300ms, [&] { return device.connected(); })) {
    on.heal();
    on.expect("CONNACK comes", [&] { return device.connected(); });
  }
  device.subscribe(on.chance(50) ? topic : "new/#", qos::at_least_once,
                   retain_handling::do_not_send);
  on.advance(100ms);
  on.come(device, 2);
  on.advance(100ms);
  on.end(2);
}

/// A client begins a session on a node whose feed lags, subscribes, and moves
/// on before its SUBACK. The node catches up while it hands the session over.
void a_subscriber_leaves_a_lagging_node(stage& on) {
  const auto topic = stage::in_another_shard("old/", "device");
  auto& device = on.add({.id = "device", .expiry = 3'600});
  auto& reader = on.add({.id = "reader", .expiry = 3'600});
  auto& writer = on.add({.id = "writer"});
  on.lead(0, "device");
  on.lead(1, topic);
  on.come(writer, 1);
  on.come(reader, 2);
  reader.subscribe(topic, qos::at_least_once, retain_handling::do_not_send);
  on.advance(100ms);
  on.cluster().between().delay(1, 2, 600ms);
  writer.publish(topic, {});
  on.advance(100ms);
  device.connect(on.cluster().on(2).attach(0), true, {});
  on.expect("CONNACK comes", [&] { return device.connected(); });
  device.publish(topic, {}); // The handover waits for its PUBACK.
  device.subscribe(topic, qos::at_least_once, retain_handling::do_not_send);
  on.advance(50ms);
  on.come(device, 0);
  on.end(0);
}

/// The differing settings have a limit that large messages would exceed.
const nodes_shape without_limits{.settings_differ = false};

} // namespace

BOOST_AUTO_TEST_CASE(what_comes_after_a_suback_is_for_the_subscriber) {
  ends_well(somebody_subscribes);
}

BOOST_AUTO_TEST_CASE(a_suback_before_the_shards_know_is_noticed) {
  notices(rule::subacks_wait, somebody_subscribes, "I1");
}

BOOST_AUTO_TEST_CASE(a_node_without_a_majority_ends_its_clients_first) {
  ends_well(a_node_is_cut_off);
}

BOOST_AUTO_TEST_CASE(a_repeated_entry_is_reported_as_it_was_logged) {
  ends_well(a_release_is_logged_twice);
}

BOOST_AUTO_TEST_CASE(a_will_comes_before_the_messages_of_the_next_connection) {
  ends_well(devices_return_after_their_node_died);
}

BOOST_AUTO_TEST_CASE(a_connack_before_the_old_will_is_noticed) {
  notices(rule::wills_come_first, devices_return_after_their_node_died,
          "I7: after a message of a later connection");
}

BOOST_AUTO_TEST_CASE(a_delayed_will_outlasts_a_lost_majority_and_a_crash) {
  ends_well(devices_end_without_a_majority);
}

BOOST_AUTO_TEST_CASE(serving_without_a_lease_is_noticed) {
  notices(rule::leases_end, a_node_is_cut_off, "I7");
}

BOOST_AUTO_TEST_CASE(the_next_leader_continues_a_feed) {
  ends_well(a_leader_fails_within_a_feed);
}

BOOST_AUTO_TEST_CASE(a_repeated_effect_is_noticed) {
  notices(rule::effects_count_once, a_leader_fails_within_a_feed, "I");
}

BOOST_AUTO_TEST_CASE(missing_copies_for_an_unattached_node_are_noticed) {
  notices(rule::windows_have_copies, a_leader_fails_within_a_feed, "I");
}

BOOST_AUTO_TEST_CASE(a_gap_in_a_feed_loses_no_stored_message) {
  ends_well(a_feed_overflows, without_limits);
}

BOOST_AUTO_TEST_CASE(an_ignored_gap_is_noticed) {
  notices(rule::gaps_end_clients, a_feed_overflows, "I1", without_limits);
}

BOOST_AUTO_TEST_CASE(a_route_that_returns_stays_with_the_leader) {
  ends_well(a_route_returns);
}

BOOST_AUTO_TEST_CASE(a_removal_that_overtakes_a_route_is_noticed) {
  notices(rule::routes_keep_order, a_route_returns, "I6");
}

BOOST_AUTO_TEST_CASE(a_new_session_gets_nothing_for_a_discarded_filter) {
  ends_well(a_session_resumes_after_a_clean_start);
}

BOOST_AUTO_TEST_CASE(a_leaving_subscriber_gets_no_message_of_a_lagging_feed) {
  ends_well(a_subscriber_leaves_a_lagging_node);
}

BOOST_AUTO_TEST_CASE(a_connack_before_the_old_filters_are_gone_is_noticed) {
  notices(rule::wills_come_first, a_session_resumes_after_a_clean_start,
          "session: device got a message of its discarded session");
}

BOOST_AUTO_TEST_SUITE_END()
