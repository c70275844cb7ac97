// Subscriptions on a node whose feed of a shard lags behind the others.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(subscriptions_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;

/// Node 1 leads shard 0, and node 2 is the one that lags behind it.
struct lagging_node {
  static constexpr std::uint32_t lagging = 2;

  static std::string name_in(std::uint16_t shard, std::string name) {
    while (troupe::shard::shard_of(name, 4) != shard)
      name += 'x';
    return name;
  }
  /// Commits the message "old", which the lagging node does not hear of.
  void start_lagging(const publish_shape& shape = {.qos = qos::exactly_once}) {
    all.advance(200ms);
    all.hold_back(lagging);
    publisher.publish(topic, "old", shape);
    // A leader that asks the lagging node to prove its term loses one tick.
    all.advance(250ms);
    BOOST_TEST_REQUIRE(publisher.completed == 1U);
  }
  void catch_up() {
    all.hold_back(0);
    all.advance(200ms);
  }
  /// Publishes "new" as soon as the SUBACK is there, even if the node still
  /// lags by then.
  void publish_after_suback(const client& subscriber) {
    all.advance(50ms);
    if (subscriber.subacks.empty())
      all.hold_back(0);
    all.run_until([&] { return !subscriber.subacks.empty(); });
    publisher.publish(topic, "new", {.qos = qos::exactly_once});
    all.advance(50ms);
    catch_up();
  }

  three_nodes all;
  const std::string topic = name_in(0, "t/");
  const std::string id = name_in(1, "subscriber");
  client& publisher = all.connect(1, {.id = name_in(1, "publisher")});
};

} // namespace

BOOST_FIXTURE_TEST_CASE(the_next_session_does_not_repeat_a_qos_2_message,
                        lagging_node) {
  auto& first = all.connect(3, {.id = id});
  all.subscribe(first, topic);
  start_lagging();
  BOOST_TEST(first.payloads() == lines{"old"}, each);
  auto& second = all.connect(lagging, {.id = id});
  second.subscribe(topic);
  publish_after_suback(second);
  BOOST_TEST(second.payloads() == lines{"new"}, each);
}

BOOST_FIXTURE_TEST_CASE(a_slow_retained_read_delays_no_other_shard,
                        lagging_node) {
  const auto elsewhere = name_in(3, "t/");
  publisher.publish(topic, "slow", {.retain = true});
  publisher.publish(elsewhere, "old", {.retain = true});
  all.advance(200ms);
  auto& subscriber = all.connect(lagging, {.id = id});
  subscriber.subscribe("t/+");
  all.run_until([&] { return !subscriber.subacks.empty(); });
  all.hold_back(lagging);
  publisher.publish(elsewhere, "new");
  all.advance(250ms);
  BOOST_TEST(subscriber.payloads() == (lines{"old", "new"}), each);
  catch_up();
  BOOST_TEST(subscriber.payloads() == (lines{"old", "new", "slow"}), each);
}

BOOST_FIXTURE_TEST_CASE(no_kind_of_subscription_receives_an_earlier_message,
                        lagging_node) {
  std::vector<client*> subscribers;
  const auto connect = [&](std::uint32_t expiry) {
    const auto name = name_in(1, std::to_string(subscribers.size()));
    return subscribers.emplace_back(
      &all.connect(lagging, {.id = name, .expiry = expiry}));
  };
  // The group's message is meant for the member that it had at that time.
  auto& member = all.connect(lagging, {.id = id});
  all.subscribe(member, "$share/g/t/+");
  start_lagging();
  for (const auto level : {qos::at_most_once, qos::exactly_once})
    for (const std::uint32_t expiry : {0U, 100U})
      for (const auto& filter : {topic, std::string{"t/+"}})
        connect(expiry)->subscribe(filter, {.maximum_qos = level});
  connect(0)->subscribe("$share/g/t/+");
  all.advance(50ms);
  catch_up();
  BOOST_TEST(member.payloads() == lines{"old"}, each);
  member.disconnect();
  all.advance(200ms);
  publisher.publish(topic, "new");
  all.advance(100ms);
  for (const auto* subscriber : subscribers)
    BOOST_TEST(subscriber->payloads() == lines{"new"}, each);
}

BOOST_FIXTURE_TEST_CASE(an_earlier_retained_message_arrives_as_retained,
                        lagging_node) {
  start_lagging({.retain = true});
  auto& subscriber = all.connect(lagging, {.id = id});
  subscriber.subscribe(topic);
  publish_after_suback(subscriber);
  BOOST_TEST_REQUIRE(subscriber.payloads() == (lines{"old", "new"}), each);
  BOOST_TEST(subscriber.got.front().retain);
}

BOOST_FIXTURE_TEST_CASE(a_resumed_session_receives_nothing_from_before_it_began,
                        lagging_node) {
  start_lagging();
  // If node 2 led the session's shard, it would queue its fetch behind the
  // subscription that it forwards to shard 0.
  const connect_shape durable{
    .id = name_in(2, "durable"), .clean_start = false, .expiry = 100};
  all.subscribe(all.connect(3, durable), topic);
  all.kill(3); // it never reports where the subscription began
  all.advance(4s);
  all.give_up(3, 2); // Shard 0 has no quorum that could fence the old owner.
  auto& resumed = all.connect(lagging, durable);
  BOOST_TEST(resumed.session_present);
  all.advance(50ms);
  catch_up();
  publisher.publish(topic, "new");
  all.run_until([&] { return publisher.completed == 2U; });
  all.advance(1s);
  BOOST_TEST(resumed.payloads() == lines{"new"}, each);
}

BOOST_FIXTURE_TEST_CASE(a_subscribe_waits_only_for_the_shards_of_its_filters,
                        lagging_node) {
  start_lagging();
  auto& subscriber = all.connect(lagging, {.id = id});
  subscriber.subscribe(name_in(2, "other"));
  subscriber.subscribe(topic);
  subscriber.publish(topic, "own");
  all.advance(50ms);
  BOOST_TEST(subscriber.subacks.size() == 1U);
  catch_up();
  BOOST_TEST(subscriber.subacks.size() == 2U);
  BOOST_TEST(subscriber.payloads() == lines{"own"}, each);
}

BOOST_FIXTURE_TEST_CASE(a_waiting_subscribe_does_not_delay_a_takeover,
                        lagging_node) {
  start_lagging();
  auto& first = all.connect(lagging, {.id = id});
  first.subscribe(topic);
  all.advance(20ms);
  auto& second = all.begin_connect(3, {.id = id});
  all.advance(50ms);
  BOOST_TEST(second.connacks == 1U);
  BOOST_TEST((first.disconnected == reason_code::session_taken_over));
  catch_up();
  BOOST_TEST(first.got.empty());
}

BOOST_FIXTURE_TEST_CASE(a_subscribe_is_answered_by_the_next_leader,
                        lagging_node) {
  auto& subscriber = all.connect(lagging, {.id = id});
  const auto elsewhere = name_in(2, "other");
  BOOST_TEST_REQUIRE(all.leader(2) == 3U);
  all.pause(3);
  subscriber.subscribe(elsewhere);
  all.run_until([&] { return !subscriber.subacks.empty(); });
  publisher.publish(elsewhere, "new");
  all.run_until([&] { return !subscriber.got.empty(); });
  BOOST_TEST(subscriber.payloads() == lines{"new"}, each);
}

BOOST_FIXTURE_TEST_CASE(pipelined_subscribes_share_a_read_and_log_nothing,
                        lagging_node) {
  using troupe::cluster::members::letter_kind;
  auto& subscriber = all.connect(lagging, {.id = id});
  all.advance(200ms);
  const auto proposals = all.sent(letter_kind::proposal);
  const auto messages = all.sent(letter_kind::raft);
  constexpr std::size_t filters = 100;
  for (std::size_t i = 0; i < filters; ++i)
    subscriber.subscribe(std::to_string(i) + "/#");
  all.run_until([&] { return subscriber.subacks.size() == filters; });
  BOOST_TEST(all.sent(letter_kind::proposal) == proposals);
  BOOST_TEST(all.sent(letter_kind::raft) - messages < filters);
}

BOOST_FIXTURE_TEST_CASE(
  a_repeated_unsubscribe_waits_for_the_commit_of_the_first, lagging_node) {
  auto& subscriber =
    all.connect(lagging, {.id = name_in(0, "durable"), .expiry = 100});
  all.subscribe(subscriber, topic);
  all.hold_back(lagging);
  subscriber.unsubscribe(topic);
  subscriber.unsubscribe(topic);
  all.advance(50ms);
  BOOST_TEST(subscriber.unsubacks == 0U);
  catch_up();
  all.run_until([&] { return subscriber.unsubacks == 2; });
}

BOOST_AUTO_TEST_SUITE_END()
