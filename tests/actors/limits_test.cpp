// Limits: what a client is held to, it was told; what it cannot be told, it is
// not held to.

#include "tests/actors/manual_node.hpp"
#include "tests/actors/shapes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(limits_test)

using namespace troupe::test;
using troupe::protocol::packet_type;
using troupe::protocol::protocol_version;

namespace {

const auto each = boost::test_tools::per_element();
using texts = std::vector<std::string>;

constexpr auto v3 = protocol_version::mqtt_3_1_1;
const publish_shape twice{.qos = qos::exactly_once};

} // namespace

BOOST_AUTO_TEST_CASE(mqtt5_3_3_4_7_what_connack_says_is_what_holds) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const auto& [receive, awaiting, told] :
         {std::tuple{65'535U, 100U, 100U}, std::tuple{20U, 100U, 20U},
          std::tuple{65'535U, 0U, 65'535U}}) {
      auto options = options_with(reactors, delay);
      options.mqtt.receive_maximum = static_cast<std::uint16_t>(receive);
      options.mqtt.max_awaiting_rel = static_cast<std::uint16_t>(awaiting);
      manual_node node{options};
      auto& x = node.connect(reactors - 1, {.id = "c", .expiry = 100});
      BOOST_TEST(x.receive_maximum == told);
      if (told == 65'535)
        continue;
      x.releases = false;
      for (unsigned i = 0; i < told; ++i)
        x.publish("t", "x", twice);
      node.settle();
      BOOST_TEST(x.live());
      BOOST_TEST(x.answers.size() == told); // a PUBREC for each
      x.publish("t", "x", twice);
      node.settle();
      BOOST_TEST((x.disconnected == reason_code::receive_maximum_exceeded));
    }
  });
}

BOOST_AUTO_TEST_CASE(mqtt311_clients_may_have_all_identifiers_under_way) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const bool durable : {false, true}) {
      auto options = options_with(reactors, delay);
      options.mqtt.receive_maximum = 20;
      options.mqtt.max_awaiting_rel = 10;
      manual_node node{options};
      const connect_shape shape{
        .id = "c", .clean_start = !durable, .version = v3};
      auto& x = node.connect(reactors - 1, shape);
      x.releases = false;
      for (int i = 0; i < 300; ++i)
        x.publish("t", "x", {.qos = static_cast<qos>(1 + i % 2)});
      node.settle();
      BOOST_TEST(x.live());
      BOOST_TEST(x.answers.size() == 300U);
      for (std::uint16_t id = 2; id <= 300; id += 2)
        x.answer(packet_type::pubrel, id);
      node.settle();
      BOOST_TEST(x.completed == 300U);
    }
  });
}

BOOST_AUTO_TEST_CASE(mqtt5_4_4_0_1_what_is_sent_again_uses_no_new_quota) {
  on_every_shape([](std::size_t reactors, auto delay) {
    auto options = options_with(reactors, delay);
    options.mqtt.max_awaiting_rel = 10;
    manual_node node{options};
    const connect_shape shape{.id = "c", .clean_start = false, .expiry = 100};
    auto& one = node.connect(reactors - 1, shape);
    one.releases = false;
    for (int i = 0; i < 10; ++i)
      one.publish("t", "x", twice);
    node.settle();
    one.drop();
    node.settle();
    auto& other = node.connect(0, shape);
    // New ones first: what the other connection began is not theirs.
    other.releases = false;
    for (std::uint16_t id = 11; id <= 20; ++id)
      other.publish("t", "x",
                    {.qos = qos::exactly_once, .packet_identifier = id});
    for (std::uint16_t id = 1; id <= 10; ++id)
      other.publish(
        "t", "x",
        {.qos = qos::exactly_once, .packet_identifier = id, .dup = true});
    node.settle();
    BOOST_TEST(other.live());
    BOOST_TEST(other.answers.size() == 20U);
    for (std::uint16_t id = 1; id <= 20; ++id)
      other.answer(packet_type::pubrel, id);
    node.settle();
    BOOST_TEST(other.completed == 20U);
  });
}

BOOST_AUTO_TEST_CASE(mqtt5_3_1_2_25_what_is_resumed_must_fit_the_client) {
  on_every_shape([](std::size_t reactors, auto delay) {
    manual_node node{options_with(reactors, delay)};
    auto& source = node.connect(0, {.id = "source"});
    connect_shape shape{.id = "c", .clean_start = false, .expiry = 1'000};
    auto& before = node.connect(reactors - 1, shape);
    node.subscribe(before, "t");
    before.acks = false;
    const std::string large(500, 'x');
    for (const auto& payload : {std::string{"1"}, large, std::string{"2"}})
      for (const auto level : {qos::at_least_once, qos::exactly_once})
        source.publish("t", payload, {.qos = level});
    node.settle();
    BOOST_TEST(before.got.size() == 6U);
    before.drop();
    node.settle();
    source.publish("t", large); // while it is away
    source.publish("t", "3");
    node.settle();
    shape.maximum_packet_size = 100;
    for (int i = 0; i < 2; ++i) { // the second time nothing is left of it
      auto& after = node.connect(0, shape);
      node.settle();
      BOOST_TEST(after.live());
      BOOST_TEST(after.payloads()
                   == (i == 0 ? texts{"1", "1", "2", "2", "3"} : texts{}),
                 each);
      after.disconnect();
      node.settle();
    }
    BOOST_TEST(node["delivery.dropped.too_large"] == 3U);
    BOOST_TEST(node.in_flight() == 0);
    node.advance(2s);
    BOOST_TEST(node.stored() == 0);
  });
}

BOOST_AUTO_TEST_CASE(mqtt5_3_8_4_3_a_full_session_may_replace_subscriptions) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const std::uint32_t expiry : {0U, 100U}) {
      auto options = options_with(reactors, delay);
      options.mqtt.max_subscriptions = 2;
      manual_node node{options};
      auto& x = node.connect(reactors - 1, {.id = "c", .expiry = expiry});
      node.subscribe(x, "a");
      node.subscribe(x, "$share/g/b");
      node.subscribe(x, "c");
      node.subscribe(x, "a", {.maximum_qos = qos::at_least_once});
      node.subscribe(x, "$share/g/b", {.maximum_qos = qos::at_least_once});
      node.subscribe(x, "$share/h/b");
      using enum reason_code;
      BOOST_TEST(
        (x.subacks
         == std::vector{granted_qos_2, granted_qos_2, quota_exceeded,
                        granted_qos_1, granted_qos_1, quota_exceeded}));
      BOOST_TEST(node.subscriptions() == 2);
    }
  });
}

BOOST_AUTO_TEST_CASE(an_exclusive_filter_that_was_refused_is_free) {
  on_every_shape([](std::size_t reactors, auto delay) {
    auto options = options_with(reactors, delay);
    options.mqtt.max_subscriptions = 1;
    options.mqtt.exclusive_subscription = true;
    manual_node node{options};
    auto& full = node.connect(reactors - 1, {.id = "full"});
    node.subscribe(full, "other");
    node.subscribe(full, "$exclusive/t");
    BOOST_TEST((full.subacks.back() == reason_code::quota_exceeded));
    auto& free = node.connect(0, {.id = "free"});
    node.subscribe(free, "$exclusive/t");
    BOOST_TEST((free.subacks.back() == reason_code::granted_qos_2));
    full.unsubscribe("other");
    node.settle();
    node.subscribe(full, "$exclusive/t"); // now it is taken
    BOOST_TEST((full.subacks.back() == reason_code::quota_exceeded));
  });
}

BOOST_AUTO_TEST_CASE(mqtt5_3_3_2_5_an_expiry_of_its_own_is_not_shortened) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const bool late : {false, true}) {
      auto options = options_with(reactors, delay);
      options.mqtt.message_expiry_interval = 60;
      manual_node node{options};
      const connect_shape away{
        .id = "c", .clean_start = false, .expiry = 1'000};
      auto& reader = node.connect(reactors - 1, away);
      node.subscribe(reader, "#");
      reader.disconnect();
      node.settle();
      auto& source = node.connect(0, {.id = "source"});
      source.publish("t", "short", {.expiry = 30});
      source.publish("t", "long", {.expiry = 500});
      source.publish("t", "as the server says");
      node
        .connect(
          0,
          {.id = "dying", .will_topic = "will", .will_qos = qos::at_least_once})
        .drop();
      node.settle();
      node.advance(late ? 70s : 45s);
      auto& back = node.connect(0, away);
      node.settle();
      auto got = back.payloads();
      std::sort(got.begin(), got.end());
      BOOST_TEST(got
                   == (late ? texts{"long"}
                            : texts{"as the server says", "gone", "long"}),
                 each);
    }
  });
}

BOOST_AUTO_TEST_CASE(a_payload_that_waits_in_many_queues_counts_once) {
  auto options = options_with(2);
  options.observation.overload.node_bytes = 100 << 20;
  manual_node node{options};
  auto& source = node.connect(0, {.id = "source"});
  for (int i = 0; i < 60; ++i) {
    auto& x = node.connect(static_cast<std::size_t>(i % 2),
                           {.id = std::to_string(i), .receive_maximum = 1});
    node.subscribe(x, "t");
    x.acks = false;
  }
  const std::string payload(1'000'000, 'x');
  for (int i = 0; i < 12; ++i) {
    source.publish("t", payload);
    node.run_until_idle();
  }
  node.advance(10ms);
  BOOST_TEST(node.queued() == 60 * 11);
  BOOST_TEST(node.queued_bytes() > 11'000'000);
  BOOST_TEST(node.queued_bytes() < 12'000'000);
  auto& late = node.connect(1, {.id = "late"});
  BOOST_TEST((late.connack_reason == reason_code::success));
  node.shut_down();
  BOOST_TEST(node.queued_bytes() == 0);
}

BOOST_AUTO_TEST_SUITE_END()
