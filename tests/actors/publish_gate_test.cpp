// Admission control on a node whose log is slow.

#include "tests/actors/manual_node.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(publish_gate_test)

using namespace troupe::test;

namespace {

constexpr auto slow_log = 1'000ms;

/// Twenty clients have sent more to a durable subscriber than the node admits.
struct flooded_node {
  static troupe::actors::node_options options() {
    auto made = options_with(1, slow_log);
    made.observation.overload.max_inflight_bytes = 1 << 20;
    return made;
  }
  client& connect(const connect_shape& shape) {
    auto& made = node.attach(0);
    made.connect(shape);
    node.advance(2 * slow_log);
    return made;
  }
  explicit flooded_node(std::size_t payload_bytes) {
    consumer = &connect({.id = "consumer", .expiry = 1'000});
    consumer->subscribe("stored");
    node.advance(4 * slow_log);
    for (int i = 0; i < 20; ++i)
      flood.push_back(&connect({.id = std::to_string(i)}));
    other = &connect({.id = "other"});
    for (auto* one : flood)
      for (int i = 0; i < 10; ++i)
        one->publish("stored", std::string(payload_bytes, '.'));
    node.advance(10ms);
  }

  manual_node node{options()};
  client* consumer = nullptr;
  client* other = nullptr;
  std::vector<client*> flood;
};

} // namespace

BOOST_AUTO_TEST_CASE(a_flood_is_not_read_before_its_start_is_committed) {
  for (const std::size_t size : {4'000U, 300'000U}) {
    flooded_node rig{size};
    BOOST_TEST(rig.node["messages.received"] * size < 400'000U);
    BOOST_TEST(rig.node["bytes.received"] < 3'000'000U);
    for (int i = 0; i < 500 && rig.consumer->got.size() < 200; ++i)
      rig.node.advance(slow_log);
    BOOST_TEST(rig.consumer->got.size() == 200U);
    for (const auto* one : rig.flood)
      BOOST_TEST((one->live() && one->completed == 10));
  }
}

BOOST_AUTO_TEST_CASE(a_client_that_publishes_rarely_passes_a_flood) {
  flooded_node rig{4'000};
  rig.other->publish("stored", "urgent");
  rig.node.advance(4 * slow_log);
  BOOST_TEST(rig.other->completed == 1U);
  BOOST_TEST(rig.consumer->got.size() < 150U);
}

BOOST_AUTO_TEST_CASE(what_needs_no_shard_does_not_wait_for_commits) {
  flooded_node rig{4'000};
  rig.other->subscribe("live");
  rig.other->publish("live", "now");
  rig.other->ping();
  rig.node.run_until_idle();
  BOOST_TEST(rig.other->got.size() == 1U);
  BOOST_TEST(rig.other->pings == 1U);
}

BOOST_AUTO_TEST_CASE(unfinished_packets_do_not_hold_others_up_for_long) {
  auto options = options_with(1);
  options.observation.overload.max_inflight_bytes = 1 << 20;
  manual_node node{options};
  for (int i = 0; i < 3; ++i) // the header of a PUBLISH with a million bytes
    node.connect(0, {.id = std::to_string(i)}).send("\x30\xC0\x84\x3D");
  auto& honest = node.connect(0, {.id = "honest"});
  honest.publish("t", std::string(900'000, '.'));
  node.run_until_idle();
  BOOST_TEST(honest.completed == 0U);
  node.advance(2'100ms);
  BOOST_TEST(honest.completed == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
