// A node closes a connection whose request has no answer for a minute, and no
// other one.

#include "actors/clients/stalled_requests.hpp"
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

  void begin_connects() {
    for (int i = 0; devices.size() < fleet; ++i)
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

BOOST_AUTO_TEST_SUITE_END()
