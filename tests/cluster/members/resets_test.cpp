// Refused connections, and fences while a snapshot is installed.

#include "actors/shards/node_storage.hpp"
#include "actors/shards/shard_actor.hpp"
#include "shard/log/raft_records.hpp"
#include "storage/keys.hpp"
#include "tests/cluster/members/three_nodes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(resets_test)

using namespace troupe::test;

namespace {

const auto each = boost::test_tools::per_element();
using lines = std::vector<std::string>;

const troupe::cluster::members::replica_options leased{.voters = {},
                                                       .node_timeout = 10s};
const connect_shape device{.id = "device",
                           .clean_start = false,
                           .expiry = 100,
                           .will_topic = "will",
                           .will_qos = qos::at_least_once};

std::uint32_t after(std::uint32_t node) {
  return node % three_nodes::count + 1;
}

/// Starts to replace shard 0 on `node` with the rows of its leader.
void install_snapshot(three_nodes& all, std::uint32_t node) {
  all.flush(all.leader());
  all.run_until_idle();
  auto& source = all.running_node(all.leader());
  auto rows = std::make_shared<std::vector<troupe::storage::row>>();
  constexpr std::uint8_t families = troupe::shard::row_family_names.size();
  for (std::uint8_t family = 0; family < families; ++family)
    source.storage()->state().scan(
      family, troupe::storage::key_of(std::uint16_t{0}),
      [&](std::string_view key, std::string_view value) {
        rows->push_back({family, std::string{key}, std::string{value}});
        return true;
      });
  auto& replica = *all.running_node(node).shared().shard_actors[0];
  replica.here().adopt_this_thread();
  replica.replace(source.shared().shard_actors[0]->state().applied_index(),
                  rows, [] {});
}

} // namespace

BOOST_AUTO_TEST_CASE(a_node_whose_links_are_reset_keeps_its_clients) {
  for (const auto duration : {500ms, 6'000ms})
    for (const bool leads : {false, true}) {
      three_nodes all{leased};
      const auto isolated = leads ? all.leader() : after(all.leader());
      auto& watcher = all.connect(after(isolated), {.id = "watcher"});
      all.subscribe(watcher, "will");
      auto& connected = all.connect(isolated, device);
      all.reject(isolated);
      all.advance(duration);
      all.cut(isolated, false);
      all.advance(12s);
      connected.publish("t", "still served");
      all.advance(200ms);
      BOOST_TEST(connected.completed == 1U);
      BOOST_TEST(watcher.got.empty());
      BOOST_TEST(!all.was_given_up(isolated));
    }
}

BOOST_AUTO_TEST_CASE(a_client_of_a_killed_node_is_served_within_a_second) {
  for (std::uint32_t killed = 1; killed <= three_nodes::count; ++killed) {
    three_nodes all{leased};
    all.connect(killed, device);
    all.advance(2s);
    all.kill(killed);
    auto& moved = all.begin_connect(after(killed), device);
    moved.publish("t", "served");
    all.advance(900ms);
    BOOST_TEST(moved.session_present);
    BOOST_TEST(moved.completed == 1U);
  }
}

BOOST_AUTO_TEST_CASE(a_session_that_moves_during_a_reset_has_one_owner) {
  three_nodes all{leased};
  const auto isolated = after(all.leader());
  auto& reader = all.connect(after(isolated), {.id = "reader"});
  all.subscribe(reader, "t");
  auto& before = all.connect(isolated, device);
  all.reject(isolated);
  before.publish("t", "old");
  auto& moved = all.connect(after(isolated), device);
  moved.publish("t", "new");
  all.advance(500ms);
  all.cut(isolated, false);
  all.advance(4s);
  BOOST_TEST((before.disconnected == reason_code::session_taken_over));
  BOOST_TEST(moved.live());
  BOOST_TEST(reader.payloads() == lines{"new"}, each);
}

BOOST_AUTO_TEST_CASE(shared_subscriptions_avoid_a_node_while_it_refuses) {
  three_nodes all{leased};
  auto& isolated = all.connect(1, {.id = "a"});
  auto& reachable = all.connect(2, {.id = "b"});
  for (auto* member : {&isolated, &reachable})
    all.subscribe(*member, "$share/g/t");
  auto& publisher = all.connect(3, {.id = "publisher"});
  const auto publish_ten = [&] {
    for (int i = 0; i < 10; ++i)
      publisher.publish("t", "x");
    all.advance(200ms);
  };
  all.reject(1);
  all.advance(700ms);
  publish_ten();
  BOOST_TEST(reachable.got.size() == 10U);
  all.cut(1, false);
  all.advance(3s);
  publish_ten();
  BOOST_TEST(isolated.got.size() == 5U);
}

BOOST_AUTO_TEST_CASE(an_entry_that_a_fence_refuses_outlasts_a_snapshot) {
  three_nodes all;
  std::string topic = "t";
  while (troupe::shard::shard_of(topic, 4) != 0)
    topic += 'x';
  connect_shape mover{.id = "mover"};
  while (troupe::shard::shard_of(mover.id, 4) == 0)
    mover.id += 'x';
  connect_shape later = mover;
  do
    later.id += 'y';
  while (troupe::shard::shard_of(later.id, 4) == 0);
  const auto leader = all.leader();
  const auto late = after(leader);
  auto& reader = all.connect(leader, {.id = "reader"});
  all.subscribe(reader, topic);
  auto& before = all.connect(late, mover);
  all.advance(200ms);
  // The entry reaches the leader behind the fence of the next connection.
  all.hold_back(late);
  all.slow_down(late, 400ms);
  before.publish(topic, "old", {.retain = true});
  all.advance(20ms);
  all.slow_down(late, 0ms);
  before.drop();
  all.advance(50ms);
  all.connect(leader, mover).publish(topic, "new");
  all.advance(500ms);
  // Its node learns of the commit while it installs a snapshot.
  all.stall_state(late, true);
  install_snapshot(all, late);
  all.hold_back(0);
  all.advance(300ms);
  all.stall_state(late, false);
  all.advance(1s);
  all.connect(late, later).publish(topic, "later");
  all.advance(3s);
  BOOST_TEST(reader.payloads() == (lines{"new", "later"}), each);
}

BOOST_AUTO_TEST_SUITE_END()
