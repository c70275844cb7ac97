// Whole nodes that use their shards through the leaders' feeds.

#include "actors/shards/shard_actor.hpp"
#include "tests/cluster/members/equal_rows.hpp"

#include <algorithm>

BOOST_AUTO_TEST_SUITE(feed_test)

using namespace troupe::test;
using troupe::cluster::links::letter;
using troupe::cluster::members::letter_kind;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;

/// A topic or Client Identifier of shard 0, which node 1 leads.
std::string in_shard_0(std::string name) {
  while (troupe::shard::shard_of(name, 4) != 0)
    name += 'x';
  return name;
}

bool is_frame_for(std::uint32_t node, const letter& x) {
  return static_cast<std::uint32_t>(x.to) == node
         && x.channel
              == troupe::cluster::members::channel_of(letter_kind::feed_frame,
                                                      0);
}

void lose_frames_for(three_nodes& all, std::uint32_t node) {
  all.lose(
    [node](std::uint32_t, const letter& x) { return is_frame_for(node, x); });
}

lines publish_numbers(three_nodes& all, const std::string& topic) {
  auto& publisher = all.connect(1, {.id = "numbers"});
  lines payloads;
  for (int i = 10; i < 40; ++i) {
    payloads.push_back(std::to_string(i) + std::string(500, '.'));
    publisher.publish(topic, payloads.back(), {.retain = true}); // is logged
    all.advance(20ms);
  }
  all.advance(3s);
  return payloads;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_node_serves_clients_while_its_own_replica_stalls) {
  three_nodes all;
  const auto topic = in_shard_0("t");
  const auto& replica = *all.running_node(2).shared().shard_actors[0];
  const auto sequence = replica.state().last_sequence();
  all.stall_log(2, true);
  auto& device = all.connect(2, {.id = in_shard_0("device"), .expiry = 100});
  device.publish(topic, "retained", {.retain = true});
  all.subscribe(device, topic);
  device.publish(topic, "live", {.qos = qos::exactly_once});
  all.advance(200ms);
  BOOST_TEST(device.completed == 2U);
  BOOST_TEST(device.payloads() == (lines{"retained", "live"}), each);
  BOOST_TEST(replica.state().last_sequence() == sequence);
  all.stall_log(2, false);
  check_rows(all);
}

BOOST_AUTO_TEST_CASE(the_next_leader_sends_what_the_last_one_could_not) {
  three_nodes all;
  const auto topic = in_shard_0("t");
  auto& device = all.connect(2, {.id = "device"});
  all.subscribe(device, topic);
  lose_frames_for(all, 2);
  device.publish(topic, "once", {.qos = qos::exactly_once});
  all.advance(200ms);
  // Its own replica has applied the entry, and serves no client.
  BOOST_TEST(device.accepted == 0U);
  BOOST_TEST(device.got.empty());
  all.kill(1);
  all.lose({});
  all.advance(4s);
  BOOST_TEST(device.completed == 1U);
  BOOST_TEST(device.payloads() == lines{"once"}, each);
}

BOOST_AUTO_TEST_CASE(a_node_without_a_subscriber_gets_no_copy) {
  three_nodes all;
  const auto topic = in_shard_0("t");
  auto& publisher = all.connect(1, {.id = "publisher"});
  auto& subscriber = all.connect(2, {.id = "subscriber"});
  all.subscribe(subscriber, topic);
  std::size_t bytes = 0;
  all.lose([&bytes](std::uint32_t, const letter& x) {
    bytes += is_frame_for(2, x) ? x.bytes.size() : 0;
    return false;
  });
  const std::string payload(20'000, '.');
  publisher.publish(topic, payload);
  all.advance(200ms);
  BOOST_TEST(std::exchange(bytes, 0) > payload.size());
  subscriber.unsubscribe(topic);
  all.advance(3s);
  publisher.publish(topic, payload);
  all.advance(200ms);
  BOOST_TEST(bytes < payload.size() / 10);
  all.lose({});
}

BOOST_AUTO_TEST_CASE(a_resumed_session_gets_qos_0_right_after_its_connack) {
  three_nodes all;
  const auto topic = in_shard_0("t");
  connect_shape device{.id = "device", .clean_start = false, .expiry = 100};
  while (troupe::shard::shard_of(device.id, 4) == 0)
    device.id += 'x';
  auto& before = all.connect(3, device);
  all.subscribe(before, topic, {.maximum_qos = qos::at_most_once});
  before.disconnect();
  auto& publisher = all.connect(1, {.id = "publisher"});
  auto& after = all.begin_connect(2, device);
  all.run_until([&] { return after.connacks == 1; });
  publisher.publish(topic, "at once", {.qos = qos::at_most_once});
  all.advance(200ms);
  BOOST_TEST(after.payloads() == lines{"at once"}, each);
}

BOOST_AUTO_TEST_CASE(an_exact_filter_gets_client_events_from_any_shard) {
  three_nodes all;
  auto& watcher = all.connect(1, {.id = "watcher"});
  for (int i = 0; i < 8; ++i) {
    const auto id = "c" + std::to_string(i);
    all.subscribe(watcher, "$SYS/brokers/troupe/clients/" + id + "/connected");
    all.connect(2, {.id = id});
  }
  all.advance(300ms);
  BOOST_TEST(watcher.got.size() == 8U);
}

BOOST_AUTO_TEST_CASE(a_snapshot_for_a_replica_ends_no_client) {
  troupe::cluster::members::replica_options how;
  how.kept_bytes = 2'000;
  three_nodes all{how};
  const auto topic = in_shard_0("t");
  auto& subscriber = all.connect(2, {.id = "subscriber"});
  all.subscribe(subscriber, topic);
  // Large Raft messages carry entries, and heartbeats still arrive.
  all.lose([](std::uint32_t, const letter& x) {
    return static_cast<std::uint32_t>(x.to) == 2 && x.bytes.size() > 400
           && x.channel
                == troupe::cluster::members::channel_of(letter_kind::raft, 0);
  });
  auto expected = publish_numbers(all, topic);
  for (auto& payload : publish_numbers(all, topic))
    expected.push_back(std::move(payload));
  all.lose({});
  all.advance(3s);
  BOOST_TEST(all.got_state(2));
  BOOST_TEST(subscriber.live());
  BOOST_TEST(subscriber.payloads() == expected, each);
  check_rows(all);
}

BOOST_AUTO_TEST_CASE(a_subscribe_waits_until_its_leader_has_the_route) {
  three_nodes all;
  auto& subscriber = all.connect(2, {.id = "subscriber"});
  auto& publisher = all.connect(1, {.id = "publisher"});
  const auto topic = in_shard_0("t");
  all.lose([](std::uint32_t from, const letter& x) {
    return from == 2
           && troupe::cluster::members::kind_in(x.channel)
                == letter_kind::feed_request;
  });
  subscriber.subscribe(topic);
  all.advance(1s);
  BOOST_TEST(subscriber.subacks.empty());
  all.lose({});
  all.run_until([&] { return !subscriber.subacks.empty(); });
  publisher.publish(topic, "new");
  all.advance(100ms);
  BOOST_TEST(subscriber.payloads() == lines{"new"}, each);
}

BOOST_AUTO_TEST_SUITE_END()
