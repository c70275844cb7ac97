// Commands that nobody waits for share the log entries of others. The clock
// stands still in `run_until_idle`, so what happens there waits for no timer.

#include "tests/cluster/members/equal_rows.hpp"

BOOST_AUTO_TEST_SUITE(entries_test)

using namespace troupe::test;

namespace {

const connect_shape lasting{.id = "c", .clean_start = false, .expiry = 100};

/// Nodes that trim no log while a test counts its entries.
void keep_logs(std::uint32_t, troupe::actors::node_options& options) {
  options.storage->flush_interval = 1h;
  options.mqtt.exclusive_subscription = true;
}

client& connect_at_once(three_nodes& all, std::uint32_t node,
                        const connect_shape& shape) {
  auto& connecting = all.begin_connect(node, shape);
  all.run_until_idle();
  BOOST_TEST(connecting.connacks == 1U);
  BOOST_TEST((connecting.connack_reason == reason_code::success));
  return connecting;
}

/// The entries that the client's DISCONNECT adds before any time passes.
std::size_t entries_of_disconnect(three_nodes& all, client& leaving) {
  all.advance(100ms);
  const auto before = all.logged(1);
  leaving.disconnect();
  all.run_until_idle();
  return all.logged(1) - before;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_release_leaves_with_the_next_claim_of_its_shard) {
  three_nodes all{{}, 0ms, keep_logs};
  const auto before = all.logged(1);
  constexpr std::size_t connects = 40;
  for (std::size_t i = 0; i < connects; ++i) {
    // The claim of a transient session would not be logged at all.
    connect_at_once(all, 1, {.id = "c" + std::to_string(i), .expiry = 100})
      .disconnect();
    all.run_until_idle();
  }
  BOOST_TEST(all.logged(1) - before == connects);
  all.advance(250ms); // So many clients are a fleet.
  BOOST_TEST(all.logged(1) - before == connects + 4); // one for each shard
}

BOOST_AUTO_TEST_CASE(a_reconnect_to_another_node_waits_for_no_timer) {
  three_nodes all{{}, 0ms, keep_logs};
  auto& first = connect_at_once(all, 1, lasting);
  BOOST_TEST(entries_of_disconnect(all, first) == 0U);
  BOOST_TEST(connect_at_once(all, 2, lasting).session_present);
  BOOST_TEST(connect_at_once(all, 3, lasting).session_present); // a takeover
}

BOOST_AUTO_TEST_CASE(a_release_that_others_depend_on_is_not_deferred) {
  three_nodes all{{}, 0ms, keep_logs};
  auto& with_will = all.connect(1, {.id = "will", .will_topic = "gone"});
  BOOST_TEST(entries_of_disconnect(all, with_will) == 1U);
  auto& exclusive = all.connect(1, {.id = "exclusive"});
  all.subscribe(exclusive, "$exclusive/door");
  BOOST_TEST(entries_of_disconnect(all, exclusive) >= 1U);
  auto& next = all.connect(2, {.id = "next"});
  all.subscribe(next, "$exclusive/door");
  BOOST_TEST((next.subacks.back() < reason_code::unspecified_error));
}

BOOST_AUTO_TEST_CASE(a_will_and_the_connack_behind_it_wait_for_no_timer) {
  three_nodes all;
  auto& watcher = all.connect(3, {.id = "watcher"});
  all.subscribe(watcher, "gone");
  const connect_shape with_will{.id = "c", .will_topic = "gone"};
  connect_at_once(all, 1, with_will);
  auto& second = connect_at_once(all, 2, with_will);
  BOOST_TEST(watcher.got.size() == 1U);
  second.drop();
  all.run_until_idle();
  BOOST_TEST(watcher.got.size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_shutdown_commits_deferred_commands) {
  three_nodes all{{}, 0ms, keep_logs};
  auto& leaving = all.connect(2, lasting);
  BOOST_TEST(entries_of_disconnect(all, leaving) == 0U);
  const auto before = all.logged(1);
  all.stop(2);
  all.run_until_idle();
  BOOST_TEST(all.logged(1) - before == 1U);
}

BOOST_AUTO_TEST_CASE(replicas_agree_on_the_owners_after_a_node_has_ended) {
  three_nodes all;
  for (std::uint32_t i = 0; i < 30; ++i)
    all.connect(i % 3 + 1, {.id = "c" + std::to_string(i), .expiry = 100});
  all.kill(2);
  all.start(2);
  check_rows(all);
  std::size_t owned = 0;
  for (const auto& row : all.rows(1))
    owned += row.first.starts_with("owned ") ? 1 : 0;
  BOOST_TEST(owned == 20U);
}

BOOST_AUTO_TEST_CASE(a_returning_device_logs_no_subscription_and_no_cursor) {
  three_nodes all{{}, 0ms, keep_logs};
  auto& first = all.connect(1, lasting);
  all.subscribe(first, "cmd/c/#");
  auto& neighbour = all.connect(1, {.id = "neighbour", .expiry = 100});
  all.subscribe(neighbour, "cmd/neighbour/#");
  first.drop();
  for (int i = 0; i < 20; ++i) // all shards move on without the device
    neighbour.publish("cmd/neighbour/" + std::to_string(i), "x");
  all.advance(3s);
  const auto before = all.logged(1);
  auto& again = all.connect(2, lasting);
  all.subscribe(again, "cmd/c/#");
  all.advance(3s);
  again.drop();
  all.advance(3s);
  // The claim, the `connected` event below `$SYS`, and the release.
  BOOST_TEST(all.logged(1) - before == 3U);
  neighbour.publish("cmd/c/on", "stored");
  all.advance(100ms);
  auto& third = all.connect(3, lasting);
  all.advance(100ms);
  BOOST_TEST(third.got.size() == 1U);
  const auto unchanged = all.logged(1);
  all.subscribe(third, "cmd/c/#", {.maximum_qos = qos::at_least_once});
  BOOST_TEST(all.logged(1) > unchanged);
}

BOOST_AUTO_TEST_CASE(a_repeated_subscribe_waits_for_what_the_first_left_open) {
  using troupe::cluster::members::letter_kind;
  three_nodes all;
  const auto home = troupe::shard::shard_of(lasting.id, 4);
  auto& first = all.connect(1, lasting);
  all.lose([home](std::uint32_t, const troupe::cluster::links::letter& x) {
    return troupe::cluster::members::kind_in(x.channel) == letter_kind::raft
           && troupe::cluster::members::shard_in(x.channel) != home;
  });
  first.subscribe("cmd/c/#");
  all.run_until_idle();
  first.drop();
  auto& again = all.begin_connect(2, lasting);
  again.subscribe("cmd/c/#");
  all.advance(300ms);
  all.run_until([&] { return again.connacks == 1; });
  BOOST_TEST(again.subacks.empty());
  all.lose({});
  all.advance(3s);
  BOOST_TEST(again.subacks.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_backlog_flows_to_a_slow_member_without_going_back) {
  three_nodes all{{}, 0ms, [](std::uint32_t node, auto& options) {
                    keep_logs(node, options);
                    options.mqtt.max_mqueue_len = 50;
                  }};
  auto& member = all.connect(2, {.id = "m", .expiry = 100});
  all.subscribe(member, "$share/g/t");
  member.acks = false;
  auto& publisher = all.connect(1, {.id = "p"});
  constexpr std::size_t messages = 1'000;
  for (std::size_t i = 0; i < messages; ++i)
    publisher.publish("t", "x");
  all.advance(100ms);
  const auto returns = [&] {
    std::uint64_t sum = 0;
    for (const auto& on : all.running_node(2).shared().reactors)
      sum += on->numbers().shared_redelivered.load();
    return sum;
  };
  for (std::size_t acked = 0; acked < messages; ++acked) {
    all.run_until([&] { return member.got.size() > acked; });
    member.ack(member.got[acked]);
    all.run_until_idle();
  }
  BOOST_TEST(returns() == 0U);
}

BOOST_AUTO_TEST_CASE(publishers_wait_for_the_state_database_of_a_leader) {
  three_nodes all{{}, 0ms, [](std::uint32_t, auto& options) {
                    options.observation.overload.max_inflight_bytes = 1 << 20;
                  }};
  auto& away = all.connect(1, lasting);
  all.subscribe(away, "t");
  away.drop();
  const auto leader = all.leader(troupe::shard::shard_of("t", 4));
  all.stall_state(leader, true);
  auto& publisher = all.connect(leader % 3 + 1, {.id = "p"});
  for (int i = 0; i < 100; ++i)
    publisher.publish("t", std::string(100'000, '.'));
  all.advance(1s);
  BOOST_TEST(publisher.completed < 50U);
  all.advance(31s); // a disk that hangs does not stop the cluster
  BOOST_TEST(publisher.completed == 100U);
  all.stall_state(leader, false);
}

BOOST_AUTO_TEST_SUITE_END()
