#include "protocol/publish_rules.hpp"

#include <boost/test/unit_test.hpp>

#include <string>

BOOST_AUTO_TEST_SUITE(publish_rules_test)

using namespace troupe::protocol;
using way = publish_answer::way;

namespace {

publish_packet to(std::string_view topic, qos level = qos::at_least_once,
                  bool retain = false) {
  publish_packet made;
  made.topic = topic;
  made.qos = level;
  made.retain = retain;
  return made;
}

/// "refuse 0x87", or what it is let through as.
std::string checked(const publish_packet& in, const publish_limits& limits = {},
                    bool allowed = true) {
  const auto x = check_publish(in, limits, allowed);
  if (x.what == way::direct)
    return std::string{x.topic} + ' ' + std::to_string(x.delay_seconds);
  return (x.what == way::close ? "close " : "refuse ")
         + std::to_string(static_cast<unsigned>(x.reason));
}

publish_answer sent(const publish_packet& in, const publish_surroundings& at) {
  auto x = check_publish(in, {}, true);
  choose_way(x, in, at);
  return x;
}

bool goes(const publish_packet& in, const publish_surroundings& at, way wanted,
          bool logged = false) {
  const auto x = sent(in, at);
  return x.what == wanted && x.logged == logged;
}

} // namespace

BOOST_AUTO_TEST_CASE(what_connack_forbids_ends_the_connection) {
  BOOST_TEST(checked(to("t", qos::exactly_once), {.maximum_qos = 1})
             == "close 155");
  BOOST_TEST(checked(to("t", qos::at_least_once), {.maximum_qos = 1}) == "t 0");
  BOOST_TEST(
    checked(to("t", qos::at_most_once, true), {.retain_available = false})
    == "close 154");
  // Whether it is allowed or not: the client was told before.
  BOOST_TEST(checked(to("t", qos::exactly_once), {.maximum_qos = 1}, false)
             == "close 155");
}

BOOST_AUTO_TEST_CASE(topics_that_clients_may_not_publish_to_are_refused) {
  BOOST_TEST(checked(to("t"), {}, false) == "refuse 135");
  BOOST_TEST(checked(to("$SYS/x")) == "refuse 135");
  BOOST_TEST(checked(to("$delayed/5/$SYS/x")) == "refuse 135");
  BOOST_TEST(checked(to("$delayed/5/$delayed/5/t")) == "refuse 135");
  BOOST_TEST(checked(to("$delayed/x/t")) == "refuse 144");
  BOOST_TEST(checked(to("$delayed/5/t"), {.delayed_available = false})
             == "refuse 144");
  BOOST_TEST(checked(to("a/b/c"), {.topic_levels = 2}) == "refuse 144");
  BOOST_TEST(checked(to("$delayed/5/a/b"), {.topic_levels = 2}) == "a/b 5");
  BOOST_TEST(checked(to("$other/x")) == "$other/x 0");
}

BOOST_AUTO_TEST_CASE(a_client_may_publish_only_its_own_bridge_state) {
  const publish_limits bridge{.client_id = "shop.up"};
  const std::string own = "$SYS/broker/connection/shop.up/state";
  BOOST_TEST(checked(to(own), bridge) == own + " 0");
  BOOST_TEST(checked(to(own), bridge, false) == "refuse 135");
  BOOST_TEST(checked(to("$SYS/broker/connection//state")) == "refuse 135");
  for (const auto* other : {"$SYS/broker/connection/shop.up2/state",
                            "$SYS/broker/connection/shop/state",
                            "$SYS/broker/connection/shop.up/state/more",
                            "$SYS/broker/connection/shop.up",
                            "$SYS/brokers/connection/shop.up/state",
                            "$delayed/1/$SYS/broker/connection/shop.up/state"})
    BOOST_TEST(checked(to(other), bridge) == "refuse 135", other);
}

BOOST_AUTO_TEST_CASE(only_what_lasts_goes_through_its_shard) {
  const auto one = to("t");
  BOOST_TEST(goes(one, {}, way::direct));
  BOOST_TEST(goes(one, {.retains = true}, way::shard, true));
  BOOST_TEST(goes(one, {.durable_filter = true}, way::shard, true));
  BOOST_TEST(goes(to("$delayed/1/t"), {}, way::shard, true));
  // Nobody who is away gets QoS 0.
  BOOST_TEST(
    goes(to("t", qos::at_most_once), {.durable_filter = true}, way::direct));
  // Those only keep their place.
  BOOST_TEST(goes(one, {.durable_group = true}, way::shard, false));
  BOOST_TEST(goes(one, {.behind_others = true}, way::shard, false));
  BOOST_TEST(
    goes(one, {.disk_full = true, .clustered = true}, way::shard, false));
  BOOST_TEST(
    goes(one, {.clustered = true, .logs_everything = true}, way::shard, true));
  BOOST_TEST(goes(one, {.stored_by_rule = true}, way::shard, false));
  BOOST_TEST(
    goes(one, {.clustered = true, .stored_by_rule = true}, way::shard, true));
}

BOOST_AUTO_TEST_CASE(qos_2_of_a_lasting_session_is_published_once) {
  const auto twice = to("t", qos::exactly_once);
  BOOST_TEST(sent(twice, {.durable_publisher = true}).once);
  BOOST_TEST(goes(twice, {.durable_publisher = true}, way::shard, true));
  BOOST_TEST(goes(twice, {}, way::direct));
  BOOST_TEST(!sent(to("t"), {.durable_publisher = true}).once);
}

BOOST_AUTO_TEST_CASE(a_full_disk_refuses_what_would_need_it) {
  const publish_surroundings full{.durable_publisher = true, .disk_full = true};
  const auto x = sent(to("t", qos::exactly_once), full);
  BOOST_TEST((x.what == way::refuse));
  BOOST_TEST((x.reason == reason_code::quota_exceeded));
  BOOST_TEST(goes(to("t"), full, way::direct));
  BOOST_TEST(
    goes(to("t"), {.durable_group = true, .disk_full = true}, way::shard));
  // It may be committed already.
  auto again = to("t", qos::exactly_once);
  again.dup = true;
  BOOST_TEST(goes(again, full, way::shard, true));
}

BOOST_AUTO_TEST_CASE(an_expiry_of_its_own_is_kept) {
  constexpr std::uint32_t for_ever = 0xFFFF'FFFF;
  BOOST_TEST((expiry_of(500, 60) == 500U));
  BOOST_TEST((expiry_of(5, 60) == 5U));
  BOOST_TEST((expiry_of({}, 60) == 60U));
  BOOST_TEST((expiry_of(5, for_ever) == 5U));
  BOOST_TEST(!expiry_of({}, for_ever));
}

BOOST_AUTO_TEST_SUITE_END()
