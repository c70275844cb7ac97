// What a connection hears, what it says, and the limits that it keeps.

#include "tests/actors/manual_node.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(connections_test)

using namespace troupe;
using namespace troupe::test;
using protocol::protocol_version;

namespace {
const auto each = boost::test_tools::per_element();
using texts = std::vector<std::string>;
constexpr auto before_5 = protocol_version::mqtt_3_1_1;
} // namespace

// ---- Keep Alive ------------------------------------------------------------

BOOST_AUTO_TEST_CASE(server_keepalive_is_for_clients_that_can_be_told) {
  auto options = options_with(1);
  options.mqtt.server_keepalive = 10;
  manual_node node{options};
  auto& told = node.connect(0, {.id = "told", .keep_alive = 60});
  auto& older =
    node.connect(0, {.id = "older", .keep_alive = 60, .version = before_5});
  node.advance(20s);
  BOOST_TEST(!told.live());
  BOOST_TEST(older.live());
  node.advance(75s);
  BOOST_TEST(!older.live());
}

BOOST_AUTO_TEST_CASE(mqtt5_3_1_2_22_a_byte_now_and_then_is_no_packet) {
  manual_node node{options_with(1)};
  auto& trickle = node.connect(0, {.id = "trickle", .keep_alive = 60});
  trickle.send("\x30\x7F"); // a PUBLISH of 127 bytes, which never ends
  for (int i = 0; i < 10 && trickle.live(); ++i) {
    trickle.send(std::string_view{"\0", 1});
    node.advance(20s);
  }
  BOOST_TEST((trickle.disconnected == reason_code::keep_alive_timeout));
}

BOOST_AUTO_TEST_CASE(a_large_packet_on_a_slow_way_keeps_its_client_alive) {
  manual_node node{options_with(1)};
  auto& reader = node.connect(0, {.id = "reader"});
  node.subscribe(reader, "t");
  auto& slow = node.connect(0, {.id = "slow", .keep_alive = 60});
  constexpr std::size_t size = 60'000;
  // PUBLISH, QoS 0, Remaining Length 60,004: topic t, no properties
  slow.send(std::string{"\x30\xE4\xD4\x03\0\1t\0", 8});
  for (std::size_t sent = 0; sent < size; sent += 5'000) {
    slow.send(std::string(5'000, 'x'));
    node.advance(80s);
  }
  BOOST_TEST(slow.live());
  BOOST_TEST(reader.got.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_client_that_is_not_read_is_not_silent) {
  manual_node node{options_with(1)};
  node.listener.messages_rate = {1, 300s};
  auto& paced = node.connect(0, {.id = "paced", .keep_alive = 10});
  paced.publish("t", "1");
  paced.publish("t", "2"); // from here on it is not read
  paced.publish("t", "3");
  node.advance(590s); // until one more has come than it owes
  BOOST_TEST(paced.live());
  BOOST_TEST(paced.completed == 2U);
  node.advance(15s);
  BOOST_TEST(paced.live());
  BOOST_TEST(paced.completed == 3U);
}

// ---- the last words --------------------------------------------------------

BOOST_AUTO_TEST_CASE(mqtt5_3_14_4_3_a_paced_client_is_heard_to_its_end) {
  manual_node node{options_with(1)};
  auto& watcher = node.connect(0, {.id = "watcher"});
  node.subscribe(watcher, "#");
  node.listener.messages_rate = {1, 1s};
  auto& paced = node.connect(0, {.id = "paced", .will_topic = "will"});
  for (int i = 0; i < 10; ++i)
    paced.publish("t", std::to_string(i));
  paced.disconnect();
  paced.pump();
  paced.drop(); // its PUBACKs meet a closed socket
  node.advance(60s);
  BOOST_TEST(watcher.payloads("t").size() == 10U);
  BOOST_TEST(watcher.payloads("will").empty());
}

// ---- what is told is what holds --------------------------------------------

BOOST_AUTO_TEST_CASE(mqtt5_3_1_2_24_a_connack_that_does_not_fit_ends_it) {
  auto options = options_with(1);
  options.mqtt.server_keepalive = 60;
  manual_node node{options};
  auto& small = node.attach(0);
  small.connect({.id = "small", .expiry = 100, .maximum_packet_size = 6U});
  node.settle();
  BOOST_TEST(small.closed);
  BOOST_TEST((small.connack_reason == reason_code::packet_too_large));
  BOOST_TEST(node.offline_sessions() == 0); // nothing was claimed
}

BOOST_AUTO_TEST_CASE(a_session_that_was_cut_short_leaves_in_order) {
  auto options = options_with(1);
  options.mqtt.max_session_expiry_interval = 0;
  manual_node node{options};
  auto& reader = node.connect(0, {.id = "reader"});
  node.subscribe(reader, "will");
  auto& one =
    node.connect(0, {.id = "one", .expiry = 100, .will_topic = "will"});
  one.disconnect(reason_code::normal_disconnection, 100);
  node.settle();
  BOOST_TEST(!one.disconnected.has_value());
  BOOST_TEST(reader.got.empty());
  auto& other = node.connect(0, {.id = "other"}); // asked for none
  other.disconnect(reason_code::normal_disconnection, 100);
  node.settle();
  BOOST_TEST((other.disconnected == reason_code::protocol_error));
}

BOOST_AUTO_TEST_CASE(who_has_not_logged_in_gets_little_memory) {
  manual_node node{options_with(1)};
  auto& large = node.attach(0);
  large.send("\x10\x81\x80\x08"); // CONNECT, Remaining Length 131,073
  node.run_until_idle();
  BOOST_TEST(large.closed);
  // With the largest Will that there is.
  auto& fits = node.connect(0, {.id = "fits",
                                .will_topic = "will",
                                .will_payload = std::string(65'535, 'x')});
  fits.publish("t", std::string(500'000, 'x'));
  node.settle();
  BOOST_TEST(fits.accepted == 1U);
}

// ---- bridges and loops -----------------------------------------------------

BOOST_AUTO_TEST_CASE(a_bridge_is_spared_its_own_and_sees_what_is_retained) {
  manual_node node{options_with(1)};
  auto& bridge =
    node.connect(0, {.id = "bridge", .version = before_5, .bridge = true});
  node.subscribe(bridge, "#");
  bridge.publish("own", "x");
  auto& other = node.connect(0, {.id = "other"});
  other.publish("kept", "1", {.retain = true});
  node.settle();
  other.publish("passing", "2");
  node.settle();
  BOOST_TEST(bridge.payloads() == (texts{"1", "2"}), each);
  BOOST_TEST_REQUIRE(bridge.got.size() == 2U);
  BOOST_TEST(bridge.got[0].retain);
  BOOST_TEST(!bridge.got[1].retain);
}

BOOST_AUTO_TEST_CASE(ignore_loop_deliver_is_for_clients_without_no_local) {
  auto options = options_with(1);
  options.mqtt.ignore_loop_deliver = true;
  manual_node node{options};
  for (const auto version : {before_5, protocol_version::mqtt_5_0}) {
    auto& one = node.connect(0, {.id = "one", .version = version});
    node.subscribe(one, "t");
    one.publish("t", "x");
    node.settle();
    BOOST_TEST(one.got.size() == (version == before_5 ? 0U : 1U));
  }
}

// ---- Wills -----------------------------------------------------------------

BOOST_AUTO_TEST_CASE(a_will_may_be_delayed_like_any_publication) {
  manual_node node{options_with(2)};
  auto& reader = node.connect(0, {.id = "reader"});
  node.subscribe(reader, "#");
  auto& one = node.connect(1, {.id = "one", .will_topic = "$delayed/10/will"});
  one.drop();
  node.settle();
  node.advance(9s);
  BOOST_TEST(reader.got.empty());
  node.advance(2s);
  BOOST_TEST_REQUIRE(reader.got.size() == 1U);
  BOOST_TEST(reader.got[0].topic == "will");
}

BOOST_AUTO_TEST_SUITE_END()
