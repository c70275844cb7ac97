// Followers that need what their leader has not in memory, or not at all.

#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(catch_up_test)

using namespace troupe::cluster;
using namespace troupe::shard;
using namespace troupe::test;

namespace {

raft_options little_memory() {
  raft_options made;
  made.kept_entries = 10;
  return made;
}

/// Entries that a leader commits with node 2, while node 3 is away.
void commit_without_c(three& all, int count) {
  for (int i = 0; i < count; ++i) {
    all.a.propose(text('x', all.a.committed.size() + 1));
    all.settle({1, 2});
  }
}

/// The leader has committed and trimmed entries that node 3 has not.
struct without_c : three {
  without_c() : three(little_memory()) {
    elect(1);
    commit_without_c(*this, 50);
    a.log->trim(40);
    a.turn();
    BOOST_REQUIRE_EQUAL(a.log->trimmed(), 40U);
  }
};

/// Node 3 has the rows of node 1's state on its disk, with their start.
log_start copy_rows(three& all) {
  auto start = all.a.log->at(all.a.committed.size());
  BOOST_REQUIRE(all.c.log->expect(start.index));
  all.c.options.start = start;
  all.c.committed = all.a.committed;
  return start;
}

void all_are_equal(three& all) {
  all.a.propose("last");
  all.settle();
  all.wait(300ms);
  BOOST_TEST(all.a.committed.back().ends_with("last"));
  BOOST_CHECK(all.b.committed == all.a.committed);
  BOOST_CHECK(all.c.committed == all.a.committed);
}

} // namespace

BOOST_AUTO_TEST_SUITE(raft_catches_up)

BOOST_AUTO_TEST_CASE(a_leader_waits_for_no_follower_and_keeps_little_for_it) {
  three all{little_memory()};
  all.elect(1);
  commit_without_c(all, 2'000);
  // Twenty entries or so, however long the follower is away.
  BOOST_TEST(all.a.engine->kept_bytes() < 20'000U);
  BOOST_TEST(all.b.engine->kept_bytes() < 20'000U);
  // It is back, and the disk that has its entries is slow.
  all.a.reads = false;
  all.wait(300ms);
  BOOST_REQUIRE_EQUAL(all.a.fetches.size(), 1U);
  // Some were sent before it was known to be away.
  BOOST_TEST(all.a.fetches[0].first <= 258U);
  BOOST_TEST(all.a.fetches[0].second > 1'900U);
  for (int i = 0; i < 100; ++i) {
    const auto before = all.a.committed.size();
    all.a.propose("meanwhile");
    all.a.write();
    for (auto& [to, bytes] : std::exchange(all.a.sent, {}))
      if (to == 2)
        all.b.log->step(bytes);
    all.b.turn();
    all.b.write();
    for (auto& [to, bytes] : std::exchange(all.b.sent, {}))
      all.a.log->step(bytes);
    all.a.turn();
    BOOST_REQUIRE_EQUAL(all.a.committed.size(), before + 1);
  }
  BOOST_TEST(all.a.fetches.size() == 1U); // once is enough
  BOOST_TEST(all.c.committed.size() == 1U);
  BOOST_TEST(all.a.engine->kept_bytes() < 20'000U);
  all.a.reads = true;
  all.settle();
  BOOST_TEST(all.a.read > 1U); // in parts
  all_are_equal(all);
  // What was read for it goes when it is not used any more.
  all.wait(5s);
  BOOST_TEST(all.a.engine->kept_bytes() < 20'000U);
}

BOOST_AUTO_TEST_CASE(entries_that_cannot_be_read_are_asked_for_again) {
  three all{little_memory()};
  all.elect(1);
  commit_without_c(all, 50);
  all.a.reads = false;
  all.wait(300ms);
  BOOST_REQUIRE_EQUAL(all.a.fetches.size(), 1U);
  all.a.log->fetched({all.a.fetches[0].first, {}});
  all.a.turn();
  all.wait(300ms);
  BOOST_REQUIRE_EQUAL(all.a.fetches.size(), 2U);
  all.a.reads = true;
  all_are_equal(all);
}

BOOST_AUTO_TEST_CASE(the_snapshot_for_an_ignored_follower_holds_no_entries) {
  without_c all;
  all.wait(300ms);
  BOOST_REQUIRE_EQUAL(all.a.states.size(), 1U);
  commit_without_c(all, 50);
  all.a.log->trim(90);
  all.a.turn();
  BOOST_TEST(all.a.log->trimmed() == 40U);
  all.a.log->trim(90, {node_id{3}});
  all.a.turn();
  BOOST_TEST(all.a.log->trimmed() == 90U);
}

BOOST_AUTO_TEST_CASE(a_replica_that_is_behind_learns_the_commit_index) {
  without_c all;
  all.wait(300ms);
  log_index told = 0;
  all.c.log->commit_index(
    [&](std::optional<log_index> index) { told = index.value_or(0); });
  all.c.turn();
  all.wait(300ms);
  BOOST_TEST(told == 51U);
  BOOST_TEST(all.c.committed.size() < 51U);
}

BOOST_AUTO_TEST_CASE(who_needs_trimmed_entries_gets_the_state) {
  without_c all;
  all.wait(300ms);
  BOOST_REQUIRE_EQUAL(all.a.states.size(), 1U);
  BOOST_TEST(all.a.states[0] == "3 as of 40, term 1");
  // It did not arrive: again.
  all.a.log->state_sent(node_id{3}, std::nullopt);
  all.a.turn();
  all.wait(300ms);
  BOOST_REQUIRE_EQUAL(all.a.states.size(), 2U);
  const auto start = copy_rows(all);
  BOOST_TEST(start.index == 51U);
  // Until it is there nothing is trimmed that it needs then.
  commit_without_c(all, 50);
  all.a.log->trim(90);
  all.a.turn();
  BOOST_TEST(all.a.log->trimmed() == 40U);
  all.c.log->install(start);
  all.c.turn();
  BOOST_TEST(all.c.log->last_index() == 51U);
  all.a.log->state_sent(node_id{3}, start.index);
  all.a.turn();
  all.a.log->trim(90);
  all.a.turn();
  BOOST_TEST(all.a.log->trimmed() == 51U);
  all_are_equal(all);
  all.a.log->trim(90);
  all.a.turn();
  BOOST_TEST(all.a.log->trimmed() == 90U);
  BOOST_TEST(all.a.states.size() == 2U);
}

BOOST_AUTO_TEST_CASE(
  a_crash_while_a_state_is_installed_is_mended_by_the_start) {
  for (int point = 0; point < 4; ++point) {
    BOOST_TEST_CONTEXT("crash at point " << point) {
      without_c all;
      all.wait(300ms);
      // Before the rows are on the disk: nothing has happened.
      if (point == 0) {
        all.c.cut_power();
        all.c.start(1);
        BOOST_TEST(all.c.log->last_index() == 1U);
      }
      const auto start = copy_rows(all);
      if (point >= 2) { // before that the log is as it was
        all.c.log->install(start);
        all.c.turn();
      }
      if (point == 3) // else the log's reset is not on the disk
        all.c.write();
      all.c.cut_power();
      all.c.start(start.index);
      BOOST_TEST(all.c.log->last_index() == start.index);
      BOOST_TEST(all.c.log->trimmed() == start.index);
      all.a.log->state_sent(node_id{3}, start.index);
      all.a.turn();
      all_are_equal(all);
      all.c.start(all.c.committed.size()); // and it finds that again
      all_are_equal(all);
    }
  }
}

BOOST_AUTO_TEST_CASE(a_state_that_waits_for_the_disk_hears_of_nothing_newer) {
  without_c all;
  all.wait(300ms);
  const auto start = copy_rows(all);
  all.silence({1, 2}); // the leader gives up
  all.elect(1, {1, 2});
  const auto heartbeat = [&] {
    all.a.engine->advance(all.a.now += 100ms);
    all.a.turn();
    for (const auto& [to, bytes] : std::exchange(all.a.sent, {}))
      if (to == 3)
        all.c.log->step(bytes);
    all.c.turn();
  };
  heartbeat(); // a new term, which is on its way to the disk
  all.c.log->install(start);
  all.c.turn();
  BOOST_TEST(all.c.log->trimmed() == 0U);
  all.a.log->state_sent(node_id{3}, start.index);
  heartbeat(); // everything is committed that it has, as the leader knows
  all.c.write();
  BOOST_TEST(all.c.log->trimmed() == start.index);
  all_are_equal(all);
}

BOOST_AUTO_TEST_CASE(what_is_reported_while_a_state_is_written_comes_again) {
  three all{little_memory()};
  all.elect(1);
  commit_without_c(all, 5);
  const auto start = copy_rows(all);
  const auto rows = all.c.committed;
  BOOST_TEST(!all.c.log->expect(start.index + 1)); // one after the other
  for (int i = 0; i < 50; ++i) {
    all.a.propose(text('y', i));
    all.wait(50ms);
  }
  all.c.log->trim(40);
  all.c.turn();
  BOOST_TEST(all.c.log->members().voters.size() == 3U);
  BOOST_TEST(all.c.committed.back() == all.a.committed.back());
  all.c.committed = rows;
  all.c.log->install(start);
  all.c.turn();
  BOOST_TEST(all.c.log->trimmed() == start.index);
  all_are_equal(all);
}

BOOST_AUTO_TEST_CASE(what_was_confirmed_behind_a_state_stays_in_the_log) {
  three all;
  all.elect(1);
  all.a.propose("x");
  all.settle();
  const auto start = all.a.log->at(2);
  // Node 3 has confirmed entries that it does not know to be committed.
  all.c.stop();
  all.c.committed.clear();
  all.c.start(0);
  BOOST_TEST(all.c.log->last_index() == 2U);
  all.a.propose("y");
  all.settle({1, 3});
  all.c.stop();
  all.c.options.start = start;
  all.c.start(2);
  BOOST_TEST(all.c.log->last_index() == 3U);
  BOOST_TEST(all.c.log->trimmed() == 2U);
}

BOOST_AUTO_TEST_CASE(a_state_decides_what_was_proposed_and_is_in_it) {
  three all{little_memory()};
  all.elect(3);
  all.c.propose("reaches nobody");
  all.c.sent.clear();
  all.elect(1, {1, 2});
  commit_without_c(all, 50);
  all.a.log->trim(40);
  all.a.turn();
  all.wait(300ms);
  BOOST_REQUIRE(!all.a.states.empty());
  const auto start = copy_rows(all);
  all.c.log->install(start);
  all.c.turn();
  while (all.c.write()) {
  }
  BOOST_CHECK(all.c.undecided == lines{"reaches nobody"});
  BOOST_TEST(all.c.lost.empty());
  BOOST_TEST(all.c.log->outstanding() == 0U);
  all.a.log->state_sent(node_id{3}, start.index);
  all.a.turn();
  all_are_equal(all);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE_END()
