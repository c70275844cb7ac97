// Limits of what is kept hold for the node, however topics fall on its shards.

#include "tests/actors/manual_node.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(kept_messages_test)

using namespace troupe::test;

namespace {

constexpr std::size_t most = 100;

/// To `count` topics that begin with `prefix`.
void publish(client& by, const std::string& prefix, std::size_t count,
             const publish_shape& how) {
  for (std::size_t i = 0; i < count; ++i)
    by.publish(prefix + std::to_string(i), "x", how);
}

} // namespace

BOOST_AUTO_TEST_CASE(as_many_messages_are_retained_as_the_node_may_have) {
  for (const std::size_t reactors : {1U, 3U}) {
    auto options = options_with(reactors);
    options.mqtt.retainer_max_messages = most;
    manual_node node{options};
    auto& writer = node.connect(0, {.id = "writer"});
    publish(writer, "a/", most, {.retain = true});
    node.settle();
    BOOST_TEST(node.retained() == most);
    BOOST_TEST(node["messages.retained.refused"] == 0U);
    publish(writer, "a/", most, {.retain = true}); // in place of the others
    publish(writer, "b/", 7, {.retain = true});
    node.settle();
    BOOST_TEST(node.retained() == most);
    BOOST_TEST(node["messages.retained.refused"] == 7U);
    BOOST_TEST(writer.accepted == 2 * most + 7);
    writer.publish("a/5", "", {.retain = true});
    node.settle();
    writer.publish("b/5", "x", {.retain = true}); // there is room again
    node.settle();
    BOOST_TEST(node.retained() == most);
    BOOST_TEST(node["messages.retained.refused"] == 7U);
  }
}

BOOST_AUTO_TEST_CASE(as_many_messages_are_delayed_as_the_node_may_have) {
  auto options = options_with(2);
  options.mqtt.delayed_max_messages = most;
  manual_node node{options};
  auto& writer = node.connect(0, {.id = "writer"});
  publish(writer, "$delayed/10/a/", most + 3, {});
  node.settle();
  BOOST_TEST(writer.accepted == most);
  BOOST_TEST(node["messages.delayed.refused"] == 3U);
  node.advance(11s);
  publish(writer, "$delayed/10/b/", most, {});
  node.settle();
  BOOST_TEST(writer.accepted == 2 * most);
}

BOOST_AUTO_TEST_CASE(nobody_gets_a_value_that_was_replaced) {
  auto options = options_with(1);
  options.mqtt.retainer_max_payload_size = 10;
  manual_node node{options};
  auto& writer = node.connect(0, {.id = "writer"});
  auto& live = node.connect(0, {.id = "live"});
  node.subscribe(live, "t");
  writer.publish("t", "old", {.retain = true});
  writer.publish("t", "much too large", {.retain = true});
  node.settle();
  BOOST_TEST(live.got.size() == 2U);
  auto& late = node.connect(0, {.id = "late"});
  node.subscribe(late, "t");
  BOOST_TEST(late.got.empty());
  BOOST_TEST(node["messages.retained.refused"] == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
