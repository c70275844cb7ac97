// A node closes a connection whose request is lost or waits for a stuck shard.
// Slow shards only make clients wait.

#include "actors/clients/connection/stalled_requests.hpp"
#include "actors/feed/open_queries.hpp"
#include "actors/shards/reactor.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>

BOOST_AUTO_TEST_SUITE(stalled_requests_test)

using namespace troupe::test;

namespace {

/// Durable devices on node 3, whose sessions are in shard 0. Each of the node's
/// two reactors looks at one of them in every second.
struct devices_on_third_node : three_nodes {
  static constexpr std::size_t fleet =
    2 * troupe::actors::stalled_requests::steps_per_round;

  devices_on_third_node() {
    for (std::uint16_t shard = 1; shard < 4; ++shard)
      lead(2, shard);
  }

  void begin_connects(std::size_t total = fleet) {
    for (int i = 0; devices.size() < total; ++i)
      if (const auto id = "c" + std::to_string(i);
          troupe::shard::shard_of(id, 4) == 0)
        devices.push_back(
          &begin_connect(3, {.id = id, .clean_start = false, .expiry = 1'000}));
  }

  void set_reading(bool reads) {
    for (auto* x : devices)
      x->reads = reads;
  }

  template <class Predicate>
  std::size_t those(Predicate which) const {
    return static_cast<std::size_t>(
      std::count_if(devices.begin(), devices.end(),
                    [&](const client* x) { return which(*x); }));
  }

  std::vector<client*> devices;
};

} // namespace

BOOST_FIXTURE_TEST_CASE(short_waits_a_minute_apart_are_no_stall,
                        devices_on_third_node) {
  const auto answer_late = [this] {
    hold_back(3);
    advance(1500ms);
    hold_back(0);
    set_reading(false); // Polling the sockets would take most of the time.
    advance(58s);
    set_reading(true);
    advance(500ms);
    return those([](const client& x) { return x.live(); });
  };
  begin_connects();
  BOOST_TEST_REQUIRE(answer_late() == fleet);
  for (int i = 0; i < 2; ++i) {
    for (auto* x : devices)
      x->subscribe(x->id + "/" + std::to_string(i) + "/#");
    BOOST_TEST_REQUIRE(answer_late() == fleet);
  }
  for (int i = 0; i < 2; ++i) {
    for (auto* x : devices)
      x->publish(x->id, "reading", {.retain = true});
    BOOST_TEST_REQUIRE(answer_late() == fleet);
  }
  BOOST_TEST(those([](const client& x) {
               return x.subacks.size() == 2 && x.completed == 2;
             })
             == fleet);
}

BOOST_FIXTURE_TEST_CASE(a_request_without_an_answer_ends_its_connection,
                        three_nodes) {
  lead(2, troupe::shard::shard_of("reading", 4));
  auto& idle = connect(3, {.id = "idle"});
  auto& waiting = connect(3, {.id = "waiting"});
  slow_down(3, 200s);
  waiting.publish("reading", "21.5", {.retain = true});
  advance(59s);
  BOOST_TEST(waiting.live());
  advance(63s);
  BOOST_TEST((waiting.disconnected == reason_code::server_busy));
  BOOST_TEST(idle.live());
}

BOOST_FIXTURE_TEST_CASE(a_request_waits_for_shards_that_are_only_slow,
                        devices_on_third_node) {
  begin_connects();
  advance(1s);
  // The filter is committed in the session's shard, and then in the others.
  slow_down(3, 35s);
  slow_down(1, 35s);
  for (auto* x : devices)
    x->subscribe(x->id + "/#");
  const auto subscribed_after = [this](std::chrono::seconds time) {
    set_reading(false);
    advance(time);
    set_reading(true);
    advance(100ms);
    return those([](const client& x) { return x.subacks.size() == 1; });
  };
  BOOST_TEST(subscribed_after(68s) == 0U);
  slow_down(3, 0s);
  slow_down(1, 0s);
  BOOST_TEST(subscribed_after(40s) == fleet);
  BOOST_TEST(those([](const client& x) { return x.live(); }) == fleet);
}

BOOST_FIXTURE_TEST_CASE(a_lost_request_ends_its_connection_while_shards_answer,
                        devices_on_third_node) {
  begin_connects(1);
  advance(1s);
  slow_down(1, 1000s); // Its shard forwards the filter in vain.
  devices[0]->subscribe("commands/#");
  advance(59s);
  BOOST_TEST(devices[0]->live());
  advance(63s);
  BOOST_TEST((devices[0]->disconnected == reason_code::server_busy));
}

BOOST_FIXTURE_TEST_CASE(connects_beyond_the_slots_wait_and_cost_nothing,
                        devices_on_third_node) {
  constexpr std::size_t slots = 1'024; // of two reactors, for one shard of four
  slow_down(3, 1s);
  begin_connects(slots + 60);
  advance(100ms);
  for (std::size_t i = slots; i < slots + 40; ++i)
    devices[i]->drop();
  slow_down(3, 0s);
  advance(5s);
  BOOST_TEST(those([](const client& x) { return x.live() && x.connacks == 1; })
             == slots + 20);
  std::uint64_t sessions = 0;
  for (const auto& on : running_node(3).shared().reactors)
    sessions += on->numbers().session_created.load();
  BOOST_TEST(sessions == slots + 20);
}

BOOST_FIXTURE_TEST_CASE(a_message_passes_waiting_connects_and_none_starves,
                        devices_on_third_node) {
  constexpr std::size_t returning = 600;
  std::string topic = "pay";
  while (troupe::shard::shard_of(topic, 4) != 0)
    topic += 'y';
  auto& till = connect(3, {.id = "till"});
  const auto connected = [this] {
    return those([](const client& x) { return x.live() && x.connacks == 1; });
  };
  slow_down(3, 100ms);
  begin_connects(returning);
  advance(10ms);
  till.publish(topic, "5 euros", {.retain = true});
  advance(250ms);
  BOOST_TEST(till.completed == 1U);
  BOOST_TEST((connected() > 0 && connected() < returning / 2));
  advance(4s); // Most claims stop being fresh while they wait.
  BOOST_TEST(connected() == returning);
}

BOOST_AUTO_TEST_CASE(a_connect_that_the_node_has_not_read_is_in_time) {
  three_nodes nodes{
    {}, 0ms, [](std::uint32_t, troupe::actors::node_options& options) {
      options.actors.credit = 8;
    }};
  for (std::uint16_t shard = 1; shard < 4; ++shard)
    nodes.lead(2, shard);
  nodes.slow_down(3, 20s);
  for (int i = 0; i < 40; ++i) // Their claims use up the reactors' credit.
    nodes.begin_connect(
      3,
      {.id = "c" + std::to_string(i), .clean_start = false, .expiry = 1'000});
  nodes.advance(1s);
  auto& unread = nodes.begin_connect(3, {.id = "unread"});
  nodes.advance(14s);
  BOOST_TEST(unread.connacks == 0U);
  nodes.advance(3s);
  nodes.slow_down(3, 0s);
  nodes.advance(5s);
  BOOST_TEST((unread.live() && unread.connacks == 1));
}

BOOST_AUTO_TEST_CASE(a_device_lookup_fails_only_when_its_queue_stands_still) {
  using namespace troupe::actors;
  feed_client feed{troupe::shard::life_of(1, 1), 0};
  open_queries queries{feed};
  const troupe::shard::time_point start{};
  bool has_failed = false;
  const auto earlier = feed.read({}, barrier_read{true});
  queries.add(device_values_query{{"device"}}, start, 15s,
              [&](const shard_answer_ptr&) { has_failed = true; });
  const auto later = feed.read({}, barrier_read{true});
  queries.note_answer(earlier);
  queries.renew_lookups(start + 10s);
  queries.note_answer(later);
  queries.renew_lookups(start + 20s);
  queries.expire(start + 24s);
  BOOST_TEST(!has_failed);
  queries.expire(start + 25s);
  BOOST_TEST(has_failed);
}

BOOST_AUTO_TEST_SUITE_END()
