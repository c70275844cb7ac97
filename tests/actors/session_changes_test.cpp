// Sessions that change what they are between two connections, with every state
// of QoS 1 and 2 open.

#include "tests/actors/manual_node.hpp"
#include "tests/actors/shapes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(session_changes_test)

using namespace troupe::test;
using troupe::protocol::packet_type;
using troupe::protocol::protocol_version;

namespace {

const auto each = boost::test_tools::per_element();
using texts = std::vector<std::string>;

constexpr auto v3 = protocol_version::mqtt_3_1_1;

connect_shape resumes(std::uint32_t expiry) {
  return {.id = "c", .clean_start = false, .expiry = expiry};
}
connect_shape resumes_3_1_1() {
  return {.id = "c", .clean_start = false, .version = v3};
}
connect_shape begins(std::uint32_t expiry) {
  return {.id = "c", .expiry = expiry};
}
connect_shape with_will(std::uint32_t expiry) {
  return {.id = "c", .expiry = expiry, .will_topic = "will"};
}

enum class ends { drops, disconnects, taken_over };

struct change {
  const char* name;
  connect_shape before;
  ends how;
  std::optional<std::uint32_t> said{}; ///< Session Expiry in its DISCONNECT
  std::chrono::seconds away{0};
  connect_shape after;
  bool goes_on;  ///< the session of `before`
  bool lives_on; ///< the session of `after`, when that connection is gone
  std::uint32_t expiry_3_1_1 = 7'200; ///< `mqtt.session_expiry_interval`
};

// clang-format off
const std::vector<change> changes{
  {"the same again", resumes(1'000), ends::drops, {}, 500s, resumes(1'000), true, true},
  {"lowered to 0 by CONNECT", resumes(1'000), ends::drops, {}, 0s, resumes(0), true, false},
  {"raised by CONNECT", resumes(10), ends::drops, {}, 5s, resumes(1'000), true, true},
  {"raised by DISCONNECT", resumes(10), ends::disconnects, 1'000, 500s, resumes(10), true, true},
  {"lowered by DISCONNECT", resumes(1'000), ends::disconnects, 10, 20s, resumes(10), false, true},
  {"ended by DISCONNECT", resumes(1'000), ends::disconnects, 0, 0s, resumes(10), false, true},
  {"taken over", resumes(1'000), ends::taken_over, {}, 0s, resumes(1'000), true, true},
  {"taken over to end", resumes(1'000), ends::taken_over, {}, 0s, resumes(0), true, false},
  {"taken over with Clean Start", resumes(1'000), ends::taken_over, {}, 0s, begins(1'000), false, true},
  {"begun anew", resumes(1'000), ends::drops, {}, 0s, begins(0), false, false},
  {"resumed by 3.1.1", resumes(1'000), ends::drops, {}, 0s, resumes_3_1_1(), true, true},
  {"resumed by 3.1.1 to end", resumes(1'000), ends::drops, {}, 0s, resumes_3_1_1(), true, false, 0},
  {"of 3.1.1, resumed by 5.0", resumes_3_1_1(), ends::drops, {}, 0s, resumes(1'000), true, true},
  {"of 3.1.1, resumed by 5.0 to end", resumes_3_1_1(), ends::disconnects, {}, 0s, resumes(0), true, false},
  {"transient, then not", resumes(0), ends::drops, {}, 0s, resumes(1'000), false, true},
  {"transient with a Will, then not", with_will(0), ends::drops, {}, 0s, resumes(1'000), false, true},
  {"transient with a Will, taken over", with_will(0), ends::taken_over, {}, 0s, with_will(0), false, false},
};
// clang-format on

/// `x` without what comes again with DUP, which QoS 1 may do.
texts first_copies(const client& x) {
  texts all;
  for (const auto& y : x.got)
    if (!y.dup)
      all.push_back(y.payload);
  return all;
}

void play(const change& x, std::size_t reactors,
          std::chrono::milliseconds delay) {
  auto options = options_with(reactors, delay);
  options.mqtt.max_inflight = 3;
  options.mqtt.session_expiry_interval = x.expiry_3_1_1;
  if (x.before.version == v3)
    options.mqtt.session_expiry_interval = 7'200;
  manual_node node{options};
  auto& reader = node.connect(0, {.id = "reader"});
  node.subscribe(reader, "from");
  auto& source = node.connect(reactors - 1, {.id = "source"});
  const publish_shape twice{.qos = qos::exactly_once};

  // From the client: 1 has its PUBREC, 2 its PUBREL, of 3 it heard nothing.
  // To the client: one at QoS 1; two at QoS 2, of which one has its PUBREL;
  // one that waits for quota.
  auto& before = node.connect(reactors - 1, x.before);
  node.subscribe(before, "to");
  before.releases = before.acks = before.completes = false;
  const auto publish = [&](client& by, std::uint16_t id, const char* payload,
                           bool dup = false) {
    by.publish("from", payload,
               {.qos = qos::exactly_once, .packet_identifier = id, .dup = dup});
  };
  publish(before, 1, "received");
  publish(before, 2, "released");
  source.publish("to", "once");
  source.publish("to", "sent", twice);
  source.publish("to", "released", twice);
  source.publish("to", "queued", twice);
  node.settle();
  BOOST_REQUIRE(before.got.size() == 3U);
  BOOST_REQUIRE(before.answers.size() == 2U);
  before.ack(before.got[2]);
  node.settle();
  before.reads = false;
  before.answer(packet_type::pubrel, 2);
  publish(before, 3, "published");
  node.settle();

  if (x.how == ends::drops)
    before.drop();
  else if (x.how == ends::disconnects)
    before.disconnect(reason_code::normal_disconnection, x.said);
  if (x.how != ends::taken_over) {
    node.settle();
    source.publish("to", "missed", twice);
  }
  node.advance(x.away);

  auto& after = node.connect(0, x.after);
  BOOST_TEST(after.session_present == x.goes_on);
  if (x.goes_on) { // [MQTT-4.4.0-1]
    after.answer(packet_type::pubrel, 1);
    after.answer(packet_type::pubrel, 2);
    publish(after, 3, "published", true);
    node.settle();
    auto expected = texts{"queued"};
    if (x.how != ends::taken_over)
      expected.emplace_back("missed");
    BOOST_TEST(first_copies(after) == expected, each);
    BOOST_TEST(after.got.size() == expected.size() + 2); // "once" and "sent"
    BOOST_TEST(after.acked == after.got.size() + 1);     // "released"
  } else {
    node.settle();
    BOOST_TEST(after.got.empty());
  }
  BOOST_TEST(reader.payloads() == (texts{"received", "released", "published"}),
             each);

  // The identifiers are free, and 2 is left with its PUBREC.
  after.releases = false;
  for (const std::uint16_t id : {1, 2, 3})
    publish(after, id, "again");
  node.settle();
  BOOST_TEST(after.answers.size() == 3U);
  after.answer(packet_type::pubrel, 1);
  after.answer(packet_type::pubrel, 3);
  node.settle();
  after.drop();
  node.settle();
  BOOST_TEST(reader.payloads().size() == 6U);

  // One more life, which knows 2 or not.
  auto& last = node.connect(reactors - 1, resumes(1'000));
  BOOST_TEST(last.session_present == x.lives_on);
  if (x.lives_on) {
    publish(last, 2, "again", true);
    node.settle();
    BOOST_TEST(last.completed == 1U);
  }
  for (const std::uint16_t id : {1, 2, 3})
    publish(last, id, "at last");
  node.settle();
  BOOST_TEST(reader.payloads().size() == 9U);
}

} // namespace

BOOST_AUTO_TEST_CASE(
  mqtt5_4_3_3_10_a_session_that_changes_loses_and_doubles_nothing) {
  on_every_shape([](std::size_t reactors, auto delay) {
    for (const auto& x : changes)
      BOOST_TEST_CONTEXT(x.name)
    play(x, reactors, delay);
  });
}

BOOST_AUTO_TEST_SUITE_END()
