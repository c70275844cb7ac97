// What a shard counts for each tenant, and what it refuses beyond their shares.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(tenant_shares_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

const boost::test_tools::per_element each;

limits_command north_has(const tenant_room& room) {
  limits_command made;
  made.tenants["north"] = room;
  return made;
}

publish_command retained(const std::string& topic, const std::string& payload,
                         std::uint32_t delay_seconds = 0) {
  return {make_message(topic, payload, {.retain = true}),
          {1, 1, 0},
          7,
          delay_seconds,
          true};
}

publish_command plain(const std::string& topic,
                      std::uint32_t delay_seconds = 0) {
  return {make_message(topic, "x"), {1, 1, 0}, 7, delay_seconds, true};
}

hold_command holding(const std::string& filter) {
  hold_command x{"away", {}, true, {}, 0};
  x.subscription.filter = filter;
  x.subscription.options.maximum_qos = qos::at_least_once;
  return x;
}

bool is_refused(const lines& effects) {
  return effects.size() == 2 && effects[1] == text("ack 1 7 ", 0x97);
}

/// The retained messages, delayed messages and bytes of `north`.
std::string usage(const test_shard& shard) {
  const auto all = shard.state.usage_of_tenants();
  const auto at = all.find("north");
  return at == all.end() ? "none"
                         : text(at->second.retained, ' ', at->second.delayed,
                                ' ', at->second.bytes);
}

tenant_usages swept(durable_shard& shard) {
  shard.snapshot();
  shard.state.sweep(shard.now, false, {{"north", 0}, {"south", 0}});
  shard.go_on();
  return shard.state.usage_of_tenants();
}

} // namespace

BOOST_AUTO_TEST_CASE(the_counts_follow_the_messages_and_survive_a_restart) {
  durable_shard shard{{.shard = 3}};
  shard(north_has({}));
  shard(retained("north/a", "1"));
  shard(retained("north/a", "123"));
  shard(retained("northern/a", "1"));
  shard(retained("north", "1"));
  shard(plain("north/b", 10));
  shard(retained("north/c", "1", 20));
  BOOST_TEST(usage(shard) == "2 2 26");
  BOOST_TEST(usage(*shard.started_again()) == "2 2 26"); // from the log
  shard.snapshot();
  BOOST_TEST(usage(*shard.started_again()) == "2 2 26"); // from the rows
  shard(limits_command{});
  shard(remove_delayed_command{shard.now + 10s, 1});
  BOOST_TEST(usage(shard) == "2 1 18");
  shard(retained("north/a", ""));
  shard.wait(20s);
  BOOST_TEST(usage(shard) == "1 0 8");
  shard(remove_retained_command{"north/c"});
  BOOST_TEST(usage(shard) == "none");
}

BOOST_AUTO_TEST_CASE(messages_from_before_the_counting_are_not_subtracted) {
  test_shard shard;
  shard(retained("north/a", "1"));
  shard(retained("north/b", "1"));
  shard(plain("north/c", 10));
  shard(north_has({}));
  shard(retained("north/a", "2"));
  shard(retained("north/b", ""));
  shard.wait(10s);
  BOOST_TEST(usage(shard) == "1 0 8");
}

BOOST_AUTO_TEST_CASE(a_tenant_without_room_replaces_but_adds_nothing) {
  test_shard shard;
  shard(north_has({.retained = 1, .delayed = 2}));
  BOOST_TEST(!is_refused(shard(retained("north/a", "1"))));
  BOOST_TEST(is_refused(shard(retained("north/b", "1"))));
  BOOST_TEST(is_refused(shard(retained("north/b", "1", 10))));
  BOOST_TEST(!is_refused(shard(retained("north/a", "2"))));
  BOOST_TEST(!is_refused(shard(retained("south/b", "1"))));
  BOOST_TEST(!is_refused(shard(plain("north/c", 10))));
  BOOST_TEST(!is_refused(shard(plain("north/c", 10))));
  BOOST_TEST(is_refused(shard(plain("north/c", 10))));
  // Nobody can be told about QoS 0, so it still reaches the subscribers.
  BOOST_TEST(shard.publish(make_message(
               "north/d", "1", {.qos = qos::at_most_once, .retain = true}))
               == (lines{"not kept north/d 4", "route north/d 1 4"}),
             each);
  BOOST_TEST(shard.state.retained_count() == 2U);
}

BOOST_AUTO_TEST_CASE(an_accepted_delayed_message_is_retained_without_room) {
  test_shard shard;
  shard(north_has({.retained = 1}));
  shard(retained("north/a", "1", 10));
  shard(north_has({.retained = 0, .fills_disk = true}));
  shard.wait(10s);
  BOOST_TEST(shard.state.retained_count() == 1U);
}

BOOST_AUTO_TEST_CASE(a_tenant_that_fills_the_disk_is_refused_what_is_stored) {
  test_shard shard;
  shard(holding("+/held"));
  shard(retained("north/held", "1"));
  shard(north_has({.fills_disk = true}));
  BOOST_TEST(is_refused(shard(plain("north/held"))));
  BOOST_TEST(is_refused(shard(plain("north/live", 10))));
  BOOST_TEST(is_refused(shard(retained("north/live", "1"))));
  BOOST_TEST(!is_refused(shard(plain("north/live"))));
  BOOST_TEST(!is_refused(shard(plain("south/held"))));
  BOOST_TEST(!is_refused(shard(retained("north/held", ""))));
  BOOST_TEST(shard.state.retained_count() == 0U);
}

BOOST_AUTO_TEST_CASE(a_shard_of_cluster_version_8_ignores_the_tenants) {
  test_shard shard{{.shard = 3, .max_version = 8}};
  shard(north_has({.retained = 0}));
  BOOST_TEST(!is_refused(shard(retained("north/a", "1"))));
  BOOST_TEST(usage(shard) == "none");
}

BOOST_AUTO_TEST_CASE(a_backlog_counts_once_for_the_tenant_of_its_topic) {
  durable_shard shard{{.shard = 3}};
  shard(holding("#"));
  shard(holding("north/both"));
  for (const auto* topic : {"north/both", "north/a", "south/a", "office/a"})
    shard(plain(topic));
  const auto found = swept(shard);
  BOOST_TEST(found.size() == 2U);
  BOOST_TEST(found.at("north").bytes == 19U);
  BOOST_TEST(found.at("south").bytes == 8U);
}

BOOST_AUTO_TEST_CASE(a_flood_behind_many_pages_counts_for_its_own_tenant) {
  durable_shard shard{{.shard = 3}};
  shard(holding("+/payments"));
  for (std::size_t i = 0; i < 360; ++i) {
    shard.publish(make_message(i < 300 ? "south/payments" : "north/payments",
                               std::string(i < 300 ? 1'000 : 100'000, 'x')));
    shard.snapshot();
  }
  const auto found = swept(shard);
  BOOST_TEST(found.at("north").bytes > 4'000'000U);
  BOOST_TEST(found.at("south").bytes < 600'000U);
}

BOOST_AUTO_TEST_SUITE_END()
