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
  all.advance(20ms);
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

BOOST_AUTO_TEST_SUITE_END()
