// Retained messages beside live ones: in their order, and each as what it is.

#include "shard/command.hpp"
#include "tests/actors/manual_node.hpp"
#include "tests/actors/shapes.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <set>
#include <utility>

BOOST_AUTO_TEST_SUITE(retained_test)

using namespace troupe::test;
using troupe::protocol::retain_handling;

namespace {

const auto each = boost::test_tools::per_element();
using texts = std::vector<std::string>;

/// Payloads, with "retained " before those that came so.
texts as_seen(const client& x) {
  texts all;
  for (const auto& m : x.got)
    all.push_back((m.retain ? "retained " : "") + m.payload);
  return all;
}

} // namespace

BOOST_AUTO_TEST_CASE(
  mqtt5_3_3_1_11_a_client_gets_as_retained_what_it_retained_before) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const std::uint32_t expiry : {0U, 100U})
      for (const auto level :
           {qos::at_most_once, qos::at_least_once, qos::exactly_once})
        for (const auto handling : {retain_handling::send_on_subscribe,
                                    retain_handling::do_not_send}) {
          manual_node node{options_with(reactors, delay)};
          auto& x = node.connect(reactors - 1, {.id = "c", .expiry = expiry});
          // In one segment.
          x.publish("t", "before", {.qos = level, .retain = true});
          x.subscribe("t", {.handling = handling});
          x.publish("t", "behind", {.qos = level});
          x.ping();
          node.settle();
          BOOST_TEST(x.subacks.size() == 1U);
          BOOST_TEST(x.pings == 1U);
          BOOST_TEST(as_seen(x)
                       == (handling == retain_handling::do_not_send
                             ? texts{"behind"}
                             : texts{"retained before", "behind"}),
                     each);
        }
  });
}

BOOST_AUTO_TEST_CASE(what_is_newer_than_a_retained_message_comes_after_it) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const auto* filter : {"t/5", "t/+", "#"})
      for (const bool retained : {false, true}) {
        manual_node node{options_with(reactors, delay)};
        auto& source = node.connect(0, {.id = "source"});
        for (int i = 0; i < 20; ++i)
          source.publish("t/" + std::to_string(i), "old", {.retain = true});
        node.settle();
        auto& reader = node.connect(reactors - 1, {.id = "reader"});
        reader.subscribe(filter);
        // Until it is served, and not a turn longer.
        for (int i = 0; i < 100 && reader.subacks.empty(); ++i)
          node.take_turns();
        source.publish("t/5", "new",
                       {.qos = qos::at_most_once, .retain = retained});
        node.settle();
        const auto of_topic = reader.payloads("t/5");
        BOOST_TEST(of_topic.back() == "new", filter);
        // Whether the old one was still there is a matter of chance if it was
        // replaced.
        if (!retained)
          BOOST_TEST(of_topic == (texts{"old", "new"}), each);
        BOOST_TEST(reader.payloads("t/7").size()
                   == (std::string_view{filter} == "t/5" ? 0U : 1U));
      }
  });
}

BOOST_AUTO_TEST_CASE(a_client_that_reads_slowly_is_not_kept_waiting_for_ever) {
  auto options = options_with(2, 5ms);
  options.mqtt.max_mqueue_len = 10;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  for (int i = 0; i < 200; ++i)
    source.publish("t/" + std::to_string(i), "old", {.retain = true});
  node.settle();
  auto& reader = node.connect(1, {.id = "reader", .receive_maximum = 1});
  reader.acks = false;
  node.subscribe(reader, "t/+");
  for (int i = 0; i < 1'500; ++i)
    source.publish("t/199", std::to_string(i), {.qos = qos::at_most_once});
  node.settle();
  BOOST_TEST(node["delivery.dropped.qos0_msg"] > 0U); // as without all that
  const auto first = reader.got.front();
  reader.acks = true;
  reader.ack(first);
  node.settle();
  node.advance(1s);
  BOOST_TEST(reader.payloads().size() >= 200U);
}

BOOST_AUTO_TEST_CASE(a_dropped_message_withholds_no_retained_value) {
  auto options = options_with(2, 5ms);
  options.mqtt.max_mqueue_len = 10;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  for (int i = 0; i < 1'200; ++i)
    source.publish("t/" + std::to_string(i), "old",
                   {.qos = qos::at_least_once, .retain = true});
  node.settle();
  auto& reader = node.connect(1, {.id = "reader", .receive_maximum = 1});
  reader.acks = false;
  node.subscribe(reader, "t/+");
  for (int i = 0; i < 1'200; ++i)
    source.publish("t/" + std::to_string(i), "new", {.qos = qos::at_most_once});
  node.settle();
  BOOST_TEST(node["delivery.dropped.qos0_msg"] > 1'000U);
  const auto first = reader.got.front();
  reader.acks = true;
  reader.ack(first);
  for (int i = 0; i < 100; ++i)
    node.settle();
  std::map<std::string, std::string> values;
  for (const auto& x : reader.got)
    BOOST_TEST(std::exchange(values[x.topic], x.payload) != "new", x.topic);
  BOOST_TEST(values.size() == 1'200U);
}

BOOST_AUTO_TEST_CASE(what_waits_for_retained_messages_has_room_in_the_queue) {
  // Or it stays in its shard: a durable session loses nothing.
  for (const bool returns : {false, true}) {
    auto options = options_with(2, 5ms);
    options.mqtt.max_mqueue_len = 10;
    manual_node node{options};
    auto& source = node.connect(0, {.id = "source"});
    for (int i = 0; i < 100; ++i)
      source.publish("t/" + std::to_string(i), "old", {.retain = true});
    node.settle();
    const connect_shape shape{.id = "reader",
                              .clean_start = false,
                              .expiry = 100,
                              .receive_maximum = 1};
    auto* reader = &node.connect(1, shape);
    node.subscribe(*reader, "t/+", {.handling = retain_handling::do_not_send});
    reader->acks = false;
    node.subscribe(*reader, "t/+"); // reads them, until its queue is full
    texts expected;
    for (int i = 0; i < 50; ++i) {
      expected.push_back(std::to_string(i));
      source.publish("t/new", expected.back());
    }
    node.settle();
    if (returns) {
      reader->drop();
      node.settle();
      reader = &node.connect(0, shape);
    } else {
      const auto first = reader->got.front();
      reader->acks = true;
      reader->ack(first);
    }
    for (int i = 0; i < 100; ++i)
      node.settle();
    BOOST_TEST(reader->payloads("t/new") == expected, each);
    BOOST_TEST(node["delivery.dropped.queue_full"] == 0U);
    if (!returns)
      BOOST_TEST(reader->got.size() == 150U);
  }
}

BOOST_AUTO_TEST_CASE(order_holds_while_a_retained_message_is_removed) {
  manual_node node{options_with(1, 5ms)};
  auto& source = node.connect(0, {.id = "source"});
  source.publish("t", "old", {.retain = true});
  node.settle();
  auto& reader = node.connect(0, {.id = "reader", .expiry = 100});
  // It needs no cursor, so it is in force while its SUBACK waits for a shard.
  reader.subscribe("t", {.maximum_qos = qos::at_most_once});
  node.run_until_idle();
  BOOST_REQUIRE(reader.subacks.empty());
  source.publish("t", "newer", {.qos = qos::at_most_once});
  source.publish("t", "", {.retain = true});
  node.settle();
  BOOST_TEST(reader.payloads() == (texts{"newer", ""}), each);
}

BOOST_AUTO_TEST_CASE(
  all_retained_messages_come_though_live_ones_fill_the_queue) {
  auto options = options_with(2, 5ms);
  options.mqtt.max_mqueue_len = 20;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  for (int i = 0; i < 200; ++i)
    source.publish("t/" + std::to_string(i), "old", {.retain = true});
  node.settle();
  auto& reader = node.connect(1, {.id = "reader"});
  node.subscribe(reader, "t/+", {.maximum_qos = qos::at_most_once});
  for (int i = 0; i < 50; ++i)
    source.publish("t/199", "new", {.qos = qos::at_most_once});
  for (int i = 0; i < 20; ++i)
    node.settle();
  BOOST_TEST(reader.payloads().size() == 250U);
}

BOOST_AUTO_TEST_CASE(what_was_missed_comes_once_beside_retained_messages) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& source = node.connect(0, {.id = "source"});
    for (int i = 0; i < 100; ++i)
      source.publish("t/" + std::to_string(i), "retained", {.retain = true});
    const connect_shape shape{
      .id = "reader", .clean_start = false, .expiry = 100};
    auto& before = node.connect(reactors - 1, shape);
    node.subscribe(before, "t/+");
    before.drop();
    node.settle();
    constexpr int count = 900;
    for (int i = 0; i < count; ++i)
      source.publish("t/new", std::string(2'000, 'x') + std::to_string(i));
    node.settle();
    auto& after = node.attach(reactors - 1);
    after.connect(shape);
    after.subscribe("t/+"); // in one segment
    for (int i = 0; i < 50; ++i)
      node.settle();
    const auto seen = after.payloads("t/new");
    BOOST_TEST(seen.size() == static_cast<std::size_t>(count));
    BOOST_TEST(std::set<std::string>(seen.begin(), seen.end()).size()
               == static_cast<std::size_t>(count));
  });
}

BOOST_AUTO_TEST_CASE(what_was_stored_comes_before_what_is_retained_since) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& source = node.connect(0, {.id = "source"});
    const connect_shape shape{
      .id = "reader", .clean_start = false, .expiry = 100};
    auto& before = node.connect(reactors - 1, shape);
    node.subscribe(before, "t");
    before.drop();
    node.settle();
    for (const auto* x : {"1", "2", "3"})
      source.publish("t", x, {.retain = true});
    node.settle();
    auto& after = node.attach(reactors - 1);
    after.connect(shape);
    after.subscribe("t");
    node.settle();
    auto seen = after.payloads("t");
    BOOST_REQUIRE(seen.size() >= 4U);
    seen.resize(2);
    BOOST_TEST(seen == (texts{"1", "2"}), each);
  });
}

BOOST_AUTO_TEST_CASE(a_new_filter_has_its_retained_message_while_others_wait) {
  auto options = options_with(1, 5ms);
  options.mqtt.max_mqueue_len = 5;
  manual_node node{options};
  const auto shards = options.actors.shards;
  std::string beside = "beside"; // a topic of the same shard
  while (troupe::shard::shard_of(beside, shards)
         != troupe::shard::shard_of("t", shards))
    beside += 'x';
  auto& source = node.connect(0, {.id = "source"});
  auto& reader =
    node.connect(0, {.id = "reader", .expiry = 100, .receive_maximum = 1});
  node.subscribe(reader, "t");
  reader.acks = false;
  for (int i = 0; i < 20; ++i)
    source.publish("t", std::to_string(i));
  node.settle(); // its shard keeps what finds no room
  reader.subscribe(beside);
  node.run_until_idle();
  source.publish(beside, "value", {.retain = true});
  node.settle();
  const auto first = reader.got.front();
  reader.acks = true;
  reader.ack(first);
  for (int i = 0; i < 50; ++i)
    node.settle();
  BOOST_TEST(reader.payloads("t").size() == 20U);
  BOOST_TEST(!reader.payloads(beside).empty());
}

BOOST_AUTO_TEST_CASE(a_subscribe_brings_no_retained_message_of_another_filter) {
  auto options = options_with(1, 5ms);
  options.mqtt.max_mqueue_len = 5;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  auto& reader =
    node.connect(0, {.id = "reader", .expiry = 100, .receive_maximum = 1});
  node.subscribe(reader, "t");
  reader.acks = false;
  for (int i = 0; i < 20; ++i)
    source.publish("t", std::to_string(i));
  node.settle();
  source.publish("t", "value", {.retain = true});
  node.run_until_idle();
  reader.subscribe("other/#"); // It is committed after the message.
  node.settle();
  reader.acks = true;
  reader.ack(reader.got.front());
  for (int i = 0; i < 50; ++i)
    node.settle();
  BOOST_TEST(reader.got.size() == 21U);
  BOOST_TEST(std::ranges::none_of(reader.got, &delivered::retain));
}

BOOST_AUTO_TEST_CASE(an_upgraded_qos_holds_for_retained_messages) {
  for (const bool upgrades : {false, true}) {
    auto options = options_with(1);
    options.mqtt.upgrade_qos = upgrades;
    manual_node node{options};
    auto& source = node.connect(0, {.id = "source"});
    source.publish("t", "x", {.qos = qos::at_most_once, .retain = true});
    node.settle();
    auto& reader = node.connect(0, {.id = "reader"});
    node.subscribe(reader, "t", {.maximum_qos = qos::at_least_once});
    BOOST_REQUIRE(reader.got.size() == 1U);
    BOOST_TEST((reader.got[0].qos
                == (upgrades ? qos::at_least_once : qos::at_most_once)));
  }
}

BOOST_AUTO_TEST_CASE(a_late_page_of_a_removed_filter_answers_no_newer_filter) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& x = node.connect(reactors - 1, {.id = "c"});
    x.publish("a", "of a", {.retain = true});
    x.publish("b", "of b", {.retain = true});
    node.settle();
    // In one segment, so that the page for "a" arrives after the last packet.
    x.subscribe("a");
    x.unsubscribe("a");
    x.subscribe("b");
    node.settle();
    BOOST_TEST(as_seen(x) == texts{"retained of b"}, each);
  });
}

BOOST_AUTO_TEST_SUITE_END()
