// Nodes whose wall clocks are an hour apart.

#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(clocks_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;

connect_shape durable(const std::string& id, std::uint32_t expiry = 1'000) {
  return {.id = id, .clean_start = false, .expiry = expiry};
}

} // namespace

BOOST_AUTO_TEST_CASE(messages_expire_when_their_time_has_come_on_each_node) {
  three_nodes all{{}, 1h};
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node) {
    const auto next = node % three_nodes::count + 1;
    const auto topic = "t/" + std::to_string(node);
    auto& away = all.connect(next, durable("away" + topic));
    all.subscribe(away, topic);
    away.disconnect();
    auto& publisher = all.connect(node, {.id = "p"});
    publisher.publish(topic, "short", {.retain = true, .expiry = 20});
    publisher.publish(topic, "long", {.expiry = 60});
    publisher.publish(topic + "/kept", "kept", {.retain = true, .expiry = 60});
    all.advance(5s);
    auto& early = all.connect(next, {.id = "early"});
    all.subscribe(early, topic);
    all.advance(200ms);
    BOOST_TEST(early.payloads() == lines{"short"}, each);
    all.advance(20s);
    auto& again = all.connect(next, durable("away" + topic));
    auto& late = all.connect(next, {.id = "late"});
    all.subscribe(late, topic + "/#");
    all.advance(500ms);
    BOOST_TEST(again.payloads() == lines{"long"}, each);
    BOOST_TEST(late.payloads() == lines{"kept"}, each);
  }
}

BOOST_AUTO_TEST_CASE(delayed_messages_come_in_time_whoever_leads) {
  three_nodes all{{}, 1h};
  for (std::uint32_t i = 0; i < three_nodes::count; ++i) {
    const auto dies = all.leader();
    const auto left = dies % three_nodes::count + 1;
    auto& reader = all.connect(left, {.id = "reader"});
    all.subscribe(reader, "t/#");
    auto& publisher = all.connect(left, {.id = "p"});
    for (int k = 0; k < 8; ++k) // some in each shard
      publisher.publish("$delayed/20/t/" + std::to_string(k), "x");
    all.advance(1s);
    BOOST_TEST(publisher.completed == 8U);
    all.kill(dies);
    all.advance(18s);
    BOOST_TEST(reader.got.empty());
    all.advance(3s);
    BOOST_TEST(reader.got.size() == 8U);
    all.start(dies);
  }
}

BOOST_AUTO_TEST_CASE(sessions_expire_in_time_whoever_leads) {
  three_nodes all{{}, 1h};
  all.connect(1, durable("short", 10)).disconnect();
  all.connect(2, durable("long", 60)).disconnect();
  all.advance(100ms);
  const auto dies = all.leader();
  all.kill(dies);
  all.start(dies);
  all.advance(15s);
  BOOST_TEST(!all.connect(3, durable("short", 10)).session_present);
  BOOST_TEST(all.connect(3, durable("long", 60)).session_present);
}

BOOST_AUTO_TEST_CASE(who_learned_the_time_late_is_not_behind) {
  for (std::uint32_t slow = 1; slow <= three_nodes::count; ++slow) {
    three_nodes all{{}, 0ms, [&](std::uint32_t node, auto& its) {
                      its.world.agree_on_time =
                        [=](const troupe::shard::clock_at_start& own) {
                          return own.resumed() - (node == slow ? 3'000 : 0);
                        };
                    }};
    all.advance(5s);
    std::vector<client*> readers;
    for (std::uint32_t node = 1; node <= three_nodes::count; ++node)
      readers.push_back(&all.connect(node, {.id = std::to_string(node)}));
    for (auto* x : readers)
      all.subscribe(*x, "t/#");
    for (std::uint32_t node = 1; node <= three_nodes::count; ++node) {
      auto& publisher = all.connect(node, {.id = "p"});
      for (int i = 0; i < 8; ++i) // some in each shard
        publisher.publish("t/" + std::to_string(i), "x");
      all.advance(500ms);
      BOOST_TEST(publisher.completed == 8U);
      for (auto* x : readers)
        BOOST_TEST(x->got.size() == 8U * node);
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()
