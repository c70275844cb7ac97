// A slow node acts for a client that has moved on.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(slow_owners_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;
using troupe::protocol::protocol_version;
const publish_shape same_identifier{.qos = qos::exactly_once,
                                    .packet_identifier = 7};

std::string name_in_shard(const std::string& prefix, std::uint16_t shard) {
  for (int i = 0;; ++i)
    if (auto name = prefix + std::to_string(i);
        troupe::shard::shard_of(name, 4) == shard)
      return name;
}

connect_shape durable_in_shard(std::uint16_t shard) {
  return {
    .id = name_in_shard("c", shard), .clean_start = false, .expiry = 1'000};
}

/// Node 3 leads nothing, and `hold_back(3)` delays its feed of shard 0.
struct slow_third_node : three_nodes {
  explicit slow_third_node(configuration configures = {})
    : three_nodes({}, 0ms, std::move(configures)) {
    for (std::uint16_t shard = 1; shard < 4; ++shard)
      lead(2, shard);
  }
};

/// From now on, the node hears nothing of that shard.
void deafen(three_nodes& all, std::uint32_t node, std::uint16_t shard) {
  all.lose([=](std::uint32_t, const troupe::cluster::links::letter& sent) {
    return static_cast<std::uint32_t>(sent.to) == node
           && troupe::cluster::members::shard_in(sent.channel) == shard;
  });
}

/// A client moves twice while its first node hears nothing of its session. Then
/// both ends publish, in different shards.
/// @param is_deaf  That node lacks all feeds, and not only those that the
/// successor uses.
/// @returns what a subscriber gets.
lines publish_after_takeover(three_nodes& all, std::uint32_t node,
                             const connect_shape& device, bool is_logged,
                             bool is_deaf) {
  namespace members = troupe::cluster::members;
  const auto prefix = "cmd" + std::to_string(all.bytes_to(1)) + '/';
  auto& reader = all.connect(1, {.id = prefix});
  all.subscribe(reader, prefix + '#');
  auto& old = all.connect(node, device);
  all.advance(300ms);
  all.hold_back(node);
  all.lose([=](std::uint32_t, const troupe::cluster::links::letter& sent) {
    return (is_deaf || members::shard_in(sent.channel) == 1)
           && static_cast<std::uint32_t>(sent.to) == node
           && members::kind_in(sent.channel)
                == members::letter_kind::feed_frame;
  });
  all.connect(2, device).disconnect();
  all.advance(50ms);
  auto& successor = all.connect(1, device);
  successor.publish(name_in_shard(prefix, 1), "lock");
  all.run_until([&] { return successor.accepted == 1U; });
  BOOST_TEST((old.live() || !is_deaf));
  if (old.live())
    old.publish(name_in_shard(prefix, 2), "unlock", {.retain = is_logged});
  all.advance(500ms);
  all.lose({});
  all.hold_back(0);
  all.run_until([&] { return !old.live(); });
  all.advance(2s);
  BOOST_TEST(old.accepted + 1 == reader.got.size());
  return reader.payloads();
}

void check_takeovers_from(three_nodes& all, std::uint32_t node) {
  const auto durable = durable_in_shard(0);
  for (const auto& device : {durable, connect_shape{.id = durable.id}})
    for (const bool is_logged : {false, true})
      for (const bool is_deaf : {false, true})
        BOOST_TEST(publish_after_takeover(all, node, device, is_logged, is_deaf)
                     == lines{"lock"},
                   each);
}

} // namespace

BOOST_FIXTURE_TEST_CASE(a_superseded_connection_publishes_in_no_shard,
                        slow_third_node) {
  check_takeovers_from(*this, 3);
}

BOOST_AUTO_TEST_CASE(
  a_superseded_connection_of_an_edge_node_publishes_nothing) {
  three_nodes all{cluster_shape{.storing = 5, .edges = 1}};
  check_takeovers_from(all, 6);
}

BOOST_FIXTURE_TEST_CASE(a_request_waits_for_its_subscription_in_a_takeover,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  const auto topic = name_in_shard("t", 0);
  auto& old = connect(3, device);
  advance(100ms);
  slow_down(2, 300ms); // It forwards the filter to the topic's shard.
  old.subscribe(topic);
  old.publish(topic, "own");
  auto& successor = connect(1, device);
  advance(3s);
  BOOST_TEST(old.accepted == 1U);
  BOOST_TEST(successor.payloads() == lines{"own"}, each);
}

BOOST_FIXTURE_TEST_CASE(a_disconnect_behind_a_stalled_subscription_counts,
                        slow_third_node) {
  auto device = durable_in_shard(1);
  device.will_topic = name_in_shard("seen/", 2);
  auto& watcher = connect(1, {.id = "watcher"});
  subscribe(watcher, device.will_topic);
  auto& old = connect(3, device);
  advance(100ms);
  slow_down(2, 5s);
  old.subscribe(name_in_shard("t", 0));
  old.publish(device.will_topic, "request");
  old.disconnect();
  auto& successor = begin_connect(1, device);
  advance(2s);
  BOOST_TEST(successor.session_present);
  advance(6s);
  BOOST_TEST(watcher.got.empty());
}

BOOST_FIXTURE_TEST_CASE(a_superseded_connection_moves_no_cursor,
                        slow_third_node) {
  const auto device = durable_in_shard(0);
  const auto news = name_in_shard("news/", 1);
  const auto orders = name_in_shard("orders/", 1);
  auto& old = connect(3, device);
  subscribe(old, news);
  auto& backend = connect(1, {.id = "backend"});
  hold_back(3); // Node 3 does not learn of the takeover.
  auto& successor = connect(1, device);
  subscribe(successor, orders);
  successor.disconnect();
  advance(200ms);
  backend.publish(orders, "order");
  backend.publish(news, "news");
  advance(1500ms);
  BOOST_TEST_REQUIRE(backend.accepted == 2U);
  hold_back(0);
  advance(2s);
  auto& returned = connect(2, device);
  advance(1s);
  BOOST_TEST(returned.payloads(orders) == lines{"order"}, each);
}

BOOST_FIXTURE_TEST_CASE(an_abandoned_connect_replaces_no_newer_session,
                        slow_third_node) {
  auto& backend = connect(1, {.id = "backend"});
  for (const std::string id : {"open", "disconnect", "subscribe", "closed"}) {
    const connect_shape device{.id = id, .clean_start = false, .expiry = 100};
    pause(3);
    auto& abandoned = begin_connect(3, {.id = id});
    if (id == "disconnect")
      abandoned.disconnect();
    if (id == "subscribe")
      abandoned.subscribe("other");
    advance(50ms);
    if (id == "closed")
      abandoned.drop();
    auto& newer = connect(1, device);
    subscribe(newer, id);
    newer.disconnect();
    advance(100ms);
    backend.publish(id, "order");
    advance(500ms);
    pause(3, false);
    advance(3s);
    BOOST_TEST(!abandoned.live());
    auto& returned = connect(2, device);
    advance(500ms);
    BOOST_TEST(returned.payloads() == lines{"order"}, each);
  }
}

BOOST_FIXTURE_TEST_CASE(a_node_that_was_paused_accepts_its_latest_connect,
                        slow_third_node) {
  for (const auto& device : {durable_in_shard(1), connect_shape{.id = "early"}})
    for (const int older : {1, 2, 3}) { // They take turns on two reactors.
      pause(3);
      for (int i = 0; i < older; ++i)
        begin_connect(3, device);
      auto& latest = begin_connect(3, device);
      advance(400ms);
      pause(3, false);
      advance(2s);
      BOOST_TEST(latest.live());
      latest.disconnect();
      advance(1s);
    }
}

BOOST_FIXTURE_TEST_CASE(a_connect_that_only_waited_resumes_its_session,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  connect(1, device);
  advance(100ms);
  pause(3);
  auto& patient = begin_connect(3, device);
  advance(2s);
  pause(3, false);
  advance(3s);
  BOOST_TEST(patient.session_present);
}

BOOST_FIXTURE_TEST_CASE(a_lagging_node_repeats_nothing_at_qos_0,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  const auto topic = name_in_shard("t", 0);
  subscribe(connect(3, {.id = "neighbour"}), topic);
  auto& first = connect(1, device);
  subscribe(first, topic, {.maximum_qos = qos::at_most_once});
  auto& backend = connect(1, {.id = "backend"});
  hold_back(3);
  backend.publish(topic, "unlogged", {.qos = qos::at_most_once});
  connect(1, {.id = "other"}).publish(topic, "logged", {.retain = true});
  advance(100ms);
  BOOST_TEST_REQUIRE(first.got.size() == 2U);
  auto& second = connect(3, device);
  hold_back(0);
  advance(500ms);
  backend.publish(topic, "new");
  advance(500ms);
  BOOST_TEST(second.payloads() == lines{"new"}, each);
}

BOOST_FIXTURE_TEST_CASE(a_new_leader_repeats_nothing_at_qos_0,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  const auto topic = name_in_shard("t", 0);
  auto& first = connect(1, device);
  subscribe(first, topic, {.maximum_qos = qos::at_most_once});
  auto& backend = connect(3, {.id = "backend"});
  hold_back(3); // The message stays unfinished.
  backend.publish(topic, "old", {.qos = qos::at_most_once});
  advance(100ms);
  BOOST_TEST_REQUIRE(first.payloads() == lines{"old"}, each);
  pause(3);
  hold_back(0);
  auto& second = connect(2, device);
  lead(2, 0);
  advance(200ms);
  pause(3, false);
  advance(3s);
  backend.publish(topic, "new");
  advance(500ms);
  BOOST_TEST(second.payloads() == lines{"new"}, each);
}

BOOST_FIXTURE_TEST_CASE(an_unsubscribe_that_is_lost_reorders_nothing,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  auto& first = connect(3, device);
  subscribe(first, "t");
  auto& backend = connect(1, {.id = "backend"});
  lose([](std::uint32_t from, const troupe::cluster::links::letter& sent) {
    namespace members = troupe::cluster::members;
    return from == 3
           && members::kind_in(sent.channel) == members::letter_kind::proposal;
  });
  first.unsubscribe("t");
  advance(50ms);
  backend.publish("t", "1");
  advance(50ms);
  first.subscribe("t");
  advance(200ms);
  backend.publish("t", "2");
  advance(200ms);
  BOOST_TEST(first.got.empty());
  kill(3);
  auto& second = connect(2, device);
  advance(1s);
  BOOST_TEST(second.payloads() == (lines{"1", "2"}), each);
}

BOOST_FIXTURE_TEST_CASE(a_disconnect_at_a_paused_node_discards_the_will,
                        slow_third_node) {
  auto device = durable_in_shard(1);
  device.will_topic = "wills";
  auto& watcher = connect(1, {.id = "watcher"});
  subscribe(watcher, "wills");
  auto& first = connect(3, device);
  advance(100ms);
  pause(3);
  first.disconnect();
  auto& second = begin_connect(1, device);
  advance(1s);
  pause(3, false);
  advance(4s);
  BOOST_TEST(second.session_present);
  BOOST_TEST(watcher.got.empty());
}

BOOST_FIXTURE_TEST_CASE(a_publish_that_waits_for_minutes_is_still_fenced,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  const auto topic = name_in_shard("t", 2);
  auto& reader = connect(1, {.id = "reader"});
  subscribe(reader, topic);
  auto& first = connect(3, device);
  slow_down(3, 70s);
  first.publish(topic, "old", {.retain = true});
  advance(50ms);
  connect(1, device).disconnect();
  advance(62s);
  connect(1, device).publish(topic, "new", {.retain = true});
  advance(10s);
  BOOST_TEST(reader.payloads() == lines{"new"}, each);
}

BOOST_AUTO_TEST_CASE(a_repeated_pubrel_waits_until_its_identifier_is_free) {
  for (const bool reconnects : {true, false}) {
    slow_third_node all;
    auto device = durable_in_shard(1);
    device.version = protocol_version::mqtt_3_1_1;
    const auto topic = name_in_shard("t", 0);
    auto& reader = all.connect(1, {.id = "reader"});
    all.subscribe(reader, topic);
    auto& first = all.connect(3, device);
    all.slow_down(2, 2s); // It forwards the PUBREL to the topic's shard.
    first.publish(topic, "1", same_identifier);
    all.advance(200ms);
    BOOST_TEST_REQUIRE((first.accepted == 1U && first.completed == 0U));
    auto& second = reconnects ? all.connect(3, device) : first;
    second.answer(troupe::protocol::packet_type::pubrel,
                  same_identifier.packet_identifier);
    all.run_until([&] { return second.completed != 0U; });
    second.publish(topic, "2", same_identifier);
    all.advance(5s);
    BOOST_TEST(second.completed == (reconnects ? 2U : 3U)); // [MQTT-4.3.3-11]
    BOOST_TEST_INFO("reconnects " << reconnects);
    BOOST_TEST(reader.payloads() == (lines{"1", "2"}), each);
  }
}

BOOST_FIXTURE_TEST_CASE(a_refused_message_with_a_reused_identifier_is_completed,
                        slow_third_node) {
  auto shape = durable_in_shard(1);
  shape.version = protocol_version::mqtt_3_1_1;
  auto& device = connect(3, shape);
  device.publish(name_in_shard("t", 0), "1", same_identifier);
  run_until([&] { return device.completed == 1U; });
  device.publish("$SYS/forbidden", "2", same_identifier);
  advance(5s);
  BOOST_TEST(device.completed == 2U);
}

BOOST_AUTO_TEST_CASE(a_refused_repetition_does_not_swallow_a_later_message) {
  namespace auth = troupe::auth;
  struct no_deep_topics final : auth::authorizer {
    std::string_view name() const noexcept override { return "no deep topics"; }
    bool answers_at_once() const noexcept override { return true; }
    auth::authorization_answer authorize(const auth::identity&,
                                         const auth::request& what,
                                         const answered&) override {
      return what.topic.starts_with("t/deep/") ? auth::decision::deny
                                               : auth::decision::allow;
    }
  };
  const auto strict = std::make_shared<troupe::actors::access_control>();
  strict->allow_anonymous = true;
  strict->authorization = std::make_shared<const auth::authorization_chain>(
    std::vector<std::shared_ptr<auth::authorizer>>{
      std::make_shared<no_deep_topics>()},
    auth::authorization_chain::options{});
  for (const auto version :
       {protocol_version::mqtt_5_0, protocol_version::mqtt_3_1_1}) {
    // Node 2 refuses what the others accept, as if the ACL had changed.
    slow_third_node all{[=](std::uint32_t node, auto& options) {
      if (node == 2)
        options.access = strict;
    }};
    all.lead(1, 3);
    auto device = durable_in_shard(1);
    device.version = version;
    const auto deep = name_in_shard("t/deep/", 3);
    auto& reader = all.connect(1, {.id = "reader"});
    all.subscribe(reader, "t/#");
    auto& first = all.connect(3, device);
    deafen(all, 3, 3);
    first.publish(deep, "1", same_identifier);
    all.run_until([&] { return reader.got.size() == 1U; });
    auto& second = all.connect(2, device);
    all.lose({});
    BOOST_TEST_REQUIRE((first.accepted == 0U && second.session_present));

    auto again = same_identifier;
    again.dup = true;
    second.publish(deep, "1", again);
    again.packet_identifier = 8;
    second.publish(deep, "never accepted", again);
    all.run_until([&] { return second.completed == 2U; });
    BOOST_TEST((second.answers[7] == reason_code::success));
    if (version == protocol_version::mqtt_5_0)
      BOOST_TEST((second.answers[8] == reason_code::not_authorized));
    second.publish(name_in_shard("t/", 3), "2", same_identifier);
    second.publish(name_in_shard("t/", 3), "3", again);
    all.advance(5s);
    BOOST_TEST(reader.payloads() == (lines{"1", "2", "3"}), each);
  }
}

BOOST_AUTO_TEST_CASE(a_survey_tells_a_repetition_from_another_message) {
  for (const bool crashes : {true, false})
    for (const unsigned variant : {0U, 1U, 2U, 3U}) {
      const bool dup = (variant & 1U) != 0;
      const bool has_other_topic = (variant & 2U) != 0;
      slow_third_node all;
      const auto device = durable_in_shard(1);
      const auto topic = name_in_shard("t/", 3);
      auto& reader = all.connect(1, {.id = "reader"});
      all.subscribe(reader, "t/#");
      auto& first = all.connect(3, device);
      deafen(all, 3, 3);
      first.publish(topic, "1", same_identifier);
      all.run_until([&] { return reader.got.size() == 1U; });
      if (crashes) {
        BOOST_TEST_REQUIRE(first.accepted == 0U);
        all.kill(3); // This destroys `first`.
        all.give_up(3);
      }
      auto& second = all.connect(2, device);
      all.lose({});
      BOOST_TEST_REQUIRE((crashes || first.accepted == 0U));
      BOOST_TEST_REQUIRE(second.session_present);

      auto again = same_identifier;
      again.dup = dup;
      second.publish(has_other_topic ? name_in_shard("t/", 2) : topic, "1",
                     again);
      all.run_until([&] { return second.completed == 1U; });
      second.publish(topic, "2", same_identifier);
      all.advance(5s);
      BOOST_TEST_INFO("crashes " << crashes << ", variant " << variant);
      const auto expected =
        has_other_topic ? lines{"1", "1", "2"} : lines{"1", "2"};
      BOOST_TEST(reader.payloads() == expected, each);
    }
}

BOOST_AUTO_TEST_CASE(a_first_attempt_on_a_slow_node_does_not_arrive_as_well) {
  for (const std::uint32_t next_node : {1U, 3U}) {
    slow_third_node all;
    const auto device = durable_in_shard(1);
    const auto topic = name_in_shard("t/", 3);
    auto& reader = all.connect(1, {.id = "reader"});
    all.subscribe(reader, "t/#");
    auto& first = all.connect(3, device);
    all.lose([](std::uint32_t from, const troupe::cluster::links::letter& x) {
      return from == 3 && troupe::cluster::members::shard_in(x.channel) == 3;
    });
    first.publish(topic, "1", same_identifier);
    all.advance(50ms);
    first.disconnect();
    all.advance(50ms);
    auto& second = all.connect(next_node, device);
    second.publish(topic, "1", same_identifier);
    all.advance(200ms);
    all.lose({});
    all.advance(5s);
    BOOST_TEST_REQUIRE(second.completed == 1U);
    second.publish(topic, "2", same_identifier);
    all.advance(5s);
    BOOST_TEST_INFO("to node " << next_node);
    BOOST_TEST(reader.payloads() == (lines{"1", "2"}), each);
  }
}

BOOST_FIXTURE_TEST_CASE(a_fenced_survey_is_no_dropped_message,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  connect(3, device);
  kill(3);
  give_up(3);
  start(3);
  auto& first = connect(3, device);
  slow_down(3, 10s);
  first.publish("t", "1", same_identifier);
  advance(50ms);
  BOOST_TEST(connect(1, device).session_present);
  advance(30s);
  BOOST_TEST(first.accepted == 0U);
  for (const auto& on : running_node(3).shared().reactors)
    BOOST_TEST(on->numbers().accepted_too_late.load() == 0U);
}

BOOST_FIXTURE_TEST_CASE(only_qos_2_after_a_crash_depends_on_every_shard,
                        slow_third_node) {
  const auto device = durable_in_shard(1);
  const auto topic = name_in_shard("t/", 2);
  connect(3, device);
  kill(3);
  give_up(3);
  start(3);
  deafen(*this, 3, 3);
  auto& in_doubt = connect(3, device);
  in_doubt.publish(topic, "1", {.qos = qos::at_least_once});
  in_doubt.publish(topic, "2", same_identifier);
  in_doubt.publish(topic, "3", {.qos = qos::at_least_once});
  advance(300ms);
  BOOST_TEST(in_doubt.accepted == 1U);
  lose({});
  advance(5s);
  BOOST_TEST(in_doubt.accepted == 3U);

  deafen(*this, 3, 3);
  auto& next = connect(3, device);
  next.publish(topic, "4", same_identifier);
  advance(300ms);
  BOOST_TEST((next.session_present && next.completed == 1U));
}

BOOST_AUTO_TEST_SUITE_END()
