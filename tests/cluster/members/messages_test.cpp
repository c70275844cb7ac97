// Messages between clients on different nodes.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(messages_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;

} // namespace

BOOST_AUTO_TEST_CASE(a_message_reaches_subscribers_on_every_node) {
  three_nodes all;
  std::vector<client*> receivers;
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node)
    for (const bool durable : {false, true}) {
      auto& x = all.connect(
        node, {.id = "r" + std::to_string(node) + (durable ? "d" : "t"),
               .expiry = durable ? 100U : 0U});
      all.subscribe(x, "t/+");
      receivers.push_back(&x);
    }
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node) {
    auto& x = all.connect(node, {.id = "p" + std::to_string(node)});
    for (const auto level :
         {qos::at_most_once, qos::at_least_once, qos::exactly_once})
      x.publish("t/" + std::to_string(node),
                std::to_string(static_cast<int>(level)), {.qos = level});
    all.advance(100ms);
    BOOST_TEST(x.completed == 2U);
    BOOST_TEST(x.accepted == 2U);
  }
  for (auto* x : receivers)
    for (std::uint32_t node = 1; node <= three_nodes::count; ++node)
      BOOST_TEST(x->payloads("t/" + std::to_string(node))
                   == (lines{"0", "1", "2"}),
                 each);
}

BOOST_AUTO_TEST_CASE(a_session_goes_on_at_another_node) {
  three_nodes all;
  auto& before =
    all.connect(1, {.id = "c", .clean_start = false, .expiry = 100});
  all.subscribe(before, "t");
  auto& publisher = all.connect(3, {.id = "p"});
  before.acks = false;
  publisher.publish("t", "in flight");
  all.advance(100ms);
  BOOST_TEST(before.payloads("t") == lines{"in flight"}, each);
  auto& after =
    all.connect(2, {.id = "c", .clean_start = false, .expiry = 100});
  BOOST_TEST(after.session_present);
  BOOST_TEST((before.disconnected == reason_code::session_taken_over));
  all.advance(100ms);
  BOOST_REQUIRE(after.got.size() == 1U);
  BOOST_TEST(after.got[0].dup); // it may have come before
  publisher.publish("t", "next");
  all.advance(100ms);
  BOOST_TEST(after.payloads("t") == (lines{"in flight", "next"}), each);
}

BOOST_AUTO_TEST_CASE(a_node_that_is_behind_sends_nothing_twice) {
  three_nodes all;
  const auto name_in = [](bool first) { // the first shard, or another one
    for (int i = 0;; ++i)
      if (auto name = "n" + std::to_string(i);
          (troupe::shard::shard_of(name, 4) == 0) == first)
        return name;
  };
  const auto topic = name_in(true);
  const auto id = name_in(false);
  const auto before = all.leader();
  const auto behind = before % three_nodes::count + 1;
  auto& here =
    all.connect(before, {.id = id, .clean_start = false, .expiry = 100});
  all.subscribe(here, topic);
  auto& publisher = all.connect(before, {.id = name_in(false) + "p"});
  all.advance(200ms);
  all.hold_back(behind);
  publisher.publish(topic, "1", {.qos = qos::at_least_once});
  publisher.publish(topic, "2", {.qos = qos::exactly_once});
  all.advance(100ms);
  BOOST_TEST(here.payloads(topic) == (lines{"1", "2"}), each);
  auto& there =
    all.connect(behind, {.id = id, .clean_start = false, .expiry = 100});
  BOOST_TEST(there.session_present);
  all.advance(50ms);
  all.hold_back(0);
  all.advance(100ms);
  publisher.publish(topic, "3");
  all.advance(100ms);
  BOOST_TEST(there.payloads(topic) == lines{"3"}, each);
}

BOOST_AUTO_TEST_CASE(what_was_acknowledged_outlives_each_node) {
  three_nodes all;
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node) {
    const auto other = node % three_nodes::count + 1;
    const auto id = "c" + std::to_string(node);
    const auto topic = "t/" + std::to_string(node);
    auto& x =
      all.connect(node, {.id = id, .clean_start = false, .expiry = 100});
    all.subscribe(x, topic);
    auto& publisher = all.connect(node, {.id = "p"});
    x.reads = false;
    for (int i = 0; i < 5; ++i)
      publisher.publish(topic, std::to_string(i));
    all.advance(100ms);
    BOOST_TEST(publisher.completed == 5U);
    all.kill(node);
    auto& again =
      all.connect(other, {.id = id, .clean_start = false, .expiry = 100});
    BOOST_TEST(again.session_present);
    all.advance(500ms);
    BOOST_TEST(again.payloads(topic) == (lines{"0", "1", "2", "3", "4"}), each);
    all.start(node);
  }
}

BOOST_AUTO_TEST_CASE(entries_behind_one_that_a_flush_finished_are_applied) {
  three_nodes all;
  const auto leader = all.leader();
  const auto follower = leader % three_nodes::count + 1;
  std::string topic = "t";
  while (troupe::shard::shard_of(topic, 4) != 0)
    topic += 't';
  auto& reader = all.connect(follower, {.id = "reader"});
  all.subscribe(reader, topic);
  auto& writer = all.connect(leader, {.id = "writer"});
  // The follower gets entries that take several turns each, all at once.
  all.hold_back(follower);
  constexpr std::size_t burst = 500;
  for (int round = 0; round < 2; ++round) {
    for (std::size_t i = 0; i < burst; ++i)
      writer.publish(topic, "x", {.qos = qos::at_most_once});
    all.run_until_idle();
  }
  all.hold_back(0);
  int turns = 0;
  all.run_until([&] {
    all.flush(follower);
    return ++turns == 20;
  });
  all.run_until_idle();
  BOOST_TEST(reader.got.size() == 2 * burst);
}

BOOST_AUTO_TEST_SUITE_END()
