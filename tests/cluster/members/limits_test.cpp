// What nodes have to agree on, though each has a configuration of its own.

#include "tests/cluster/members/equal_rows.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(limits_test)

using namespace troupe::test;
using troupe::actors::node_options;

namespace {

const auto each = boost::test_tools::per_element();
constexpr auto no_room = troupe::protocol::reason_code::quota_exceeded;

/// Topics with a retained message, as somebody at that node reads them.
std::vector<std::string> retained(three_nodes& all, std::uint32_t node,
                                  const std::string& filter) {
  auto& x = all.connect(node, {.id = "reader" + std::to_string(node)});
  all.subscribe(x, filter);
  all.advance(1s);
  std::vector<std::string> topics;
  for (const auto& one : x.got)
    topics.push_back(one.topic);
  std::sort(topics.begin(), topics.end());
  x.disconnect();
  all.advance(100ms);
  return topics;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_message_is_retained_everywhere_or_nowhere) {
  three_nodes all{{}, 0ms, [](std::uint32_t node, node_options& to) {
                    if (node == 1)
                      to.mqtt.retainer_max_payload_size = 10;
                    if (node == 2)
                      to.mqtt.retain_available = false;
                  }};
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node) {
    if (node == 2)
      continue; // it takes no message with RETAIN
    auto& x = all.connect(node, {.id = "p" + std::to_string(node)});
    for (const std::size_t size : {5, 50})
      x.publish("r/" + std::to_string(node) + '/' + std::to_string(size),
                std::string(size, 'x'), {.retain = true});
    all.advance(200ms);
  }
  const std::vector<std::string> kept{"r/1/5", "r/3/5", "r/3/50"};
  BOOST_TEST(retained(all, 1, "r/#") == kept, each);
  BOOST_TEST(retained(all, 3, "r/#") == kept, each);
  check_rows(all);
}

// Each node counts what there is, and others add to it meanwhile.
BOOST_AUTO_TEST_CASE(retained_messages_that_come_at_once_have_room) {
  three_nodes all{{}, 0ms, [](std::uint32_t, node_options& to) {
                    to.mqtt.retainer_max_messages = 100;
                  }};
  std::vector<client*> publishers;
  for (std::uint32_t node = 1; node <= three_nodes::count; ++node)
    publishers.push_back(
      &all.connect(node, {.id = "p" + std::to_string(node)}));
  for (int i = 0; i < 20; ++i) {
    for (std::size_t by = 0; by < publishers.size(); ++by)
      publishers[by]->publish("r/" + std::to_string(by) + '/'
                                + std::to_string(i),
                              "x", {.retain = true});
    all.advance(5ms);
  }
  all.advance(200ms);
  BOOST_TEST(retained(all, 2, "r/#").size() == 60U);
  check_rows(all);
}

// The filter has more than the limit of one node; wherever its shard is led,
// all keep the same.
BOOST_AUTO_TEST_CASE(stored_messages_are_given_up_alike) {
  three_nodes all{{}, 0ms, [](std::uint32_t, node_options& to) {
                    to.mqtt.stored_bytes_max = 10'000;
                    to.storage->sweep_interval = 1s;
                  }};
  auto& away =
    all.connect(1, {.id = "away", .clean_start = false, .expiry = 10'000});
  all.subscribe(away, "s/#");
  away.disconnect();
  auto& x = all.connect(2, {.id = "p"});
  for (int i = 0; i < 100; ++i) {
    x.publish("s/1", std::to_string(i) + std::string(500, '.'));
    all.advance(50ms);
  }
  all.advance(10s);
  check_rows(all);
  auto& back =
    all.connect(3, {.id = "away", .clean_start = false, .expiry = 10'000});
  BOOST_TEST(back.session_present);
  all.advance(2s);
  BOOST_TEST(back.got.size() < 60U);
  BOOST_TEST(!back.got.empty());
  BOOST_TEST(back.payloads().back().starts_with("99."));
}

// Whoever leads the shard says what that is; the nodes' clocks show other
// hours.
BOOST_AUTO_TEST_CASE(what_is_too_old_goes_from_all_nodes) {
  three_nodes all{{}, 1h, [](std::uint32_t node, node_options& to) {
                    to.mqtt.stored_age_max = node * 10s;
                    to.storage->sweep_interval = 1s;
                  }};
  const connect_shape away{
    .id = "away", .clean_start = false, .expiry = 10'000};
  auto& x = all.connect(1, away);
  all.subscribe(x, "s/#");
  x.disconnect();
  auto& p = all.connect(2, {.id = "p"});
  p.publish("s/1", "old");
  all.advance(35s);
  p.publish("s/1", "new");
  all.advance(3s);
  check_rows(all);
  auto& back = all.connect(3, away);
  all.advance(1s);
  BOOST_TEST(back.payloads() == std::vector<std::string>{"new"}, each);
}

BOOST_AUTO_TEST_CASE(without_space_only_new_durable_sessions_are_refused) {
  three_nodes all{{}, 0ms};
  const auto durable = [](const char* id) {
    return connect_shape{.id = id, .clean_start = false, .expiry = 1'000};
  };
  all.connect(1, durable("old")).disconnect();
  all.advance(200ms);
  all.refuse_writes(true);
  all.advance(200ms);
  BOOST_TEST((all.connect(1, durable("new")).connack_reason == no_room));
  BOOST_TEST(all.connect(3, durable("old")).session_present);
  BOOST_TEST((all.connect(3, {.id = "transient"}).connack_reason
              == troupe::protocol::reason_code::success));
  all.refuse_writes(false);
  all.advance(200ms);
  BOOST_TEST((all.connect(1, durable("new")).connack_reason
              == troupe::protocol::reason_code::success));
}

BOOST_AUTO_TEST_SUITE_END()
