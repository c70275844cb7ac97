// What a replica does while its writes are in flight, and what waits for them.

#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(writes_test)

using namespace troupe::cluster;
using namespace troupe::shard;
using namespace troupe::test;

namespace {

/// Node 1 leads, and all disks are idle.
struct led : three {
  led() {
    elect(1);
    wait(100ms);
  }
  /// Carries what one node has for another one, and drops the rest.
  void carry(std::uint64_t from, std::uint64_t to) {
    for (const auto& [peer, bytes] : std::exchange(of(from).sent, {}))
      if (peer == to)
        of(to).log->step(bytes);
    of(to).turn();
  }
};

} // namespace

BOOST_FIXTURE_TEST_CASE(two_followers_commit_without_the_leaders_disk, led) {
  a.disk_hangs = true;
  a.propose("x");
  settle();
  for (const auto* each : {&a, &b, &c})
    BOOST_TEST(each->committed.back() == "2 x");
  BOOST_TEST(a.store->progress().holds_state());
  a.disk_hangs = false;
  settle();
  BOOST_TEST(!a.store->progress().holds_state());
  BOOST_CHECK(a.committed == (lines{"1 empty", "2 x"}));
}

BOOST_FIXTURE_TEST_CASE(a_leader_gets_back_what_only_others_stored, led) {
  a.disk_hangs = true;
  a.propose("x");
  settle();
  BOOST_REQUIRE(a.committed.back() == "2 x");
  a.cut_power();
  a.disk_hangs = false;
  a.committed.clear();
  a.start(1);
  BOOST_REQUIRE(a.log->last_index() == 1U);
  wait(5s);
  BOOST_REQUIRE(!a.committed.empty());
  BOOST_TEST(a.committed.front() == "2 x");
}

BOOST_FIXTURE_TEST_CASE(a_follower_applies_only_what_its_disk_has, led) {
  b.disk_hangs = true;
  a.propose("x");
  settle();
  BOOST_TEST(c.committed.back() == "2 x");
  BOOST_TEST(b.committed.back() == "1 empty");
  BOOST_TEST(!b.store->progress().holds_state());
}

BOOST_FIXTURE_TEST_CASE(each_reply_waits_for_its_own_write, led) {
  for (const auto* topic : {"x", "y"}) {
    a.propose(topic);
    a.write();
    carry(1, 2);
  }
  BOOST_TEST(b.log->last_index() == 3U); // The second did not wait for a disk.
  while (b.sent.empty() && b.store->step(1))
    b.turn();
  carry(2, 1);
  BOOST_TEST(a.committed.back() == "2 x");
  b.write();
  carry(2, 1);
  BOOST_TEST(a.committed.back() == "3 y");
}

BOOST_FIXTURE_TEST_CASE(a_write_confirms_nothing_that_has_replaced_it, led) {
  a.disk_hangs = true;
  a.propose("replaced");
  a.sent.clear();
  elect(2, {2, 3});
  b.propose("x");
  wait(300ms);
  a.disk_hangs = false;
  a.store->step(1);
  a.turn();
  BOOST_CHECK(a.committed == lines{"1 empty"});
  wait(300ms);
  BOOST_CHECK(a.committed == (lines{"1 empty", "2 empty", "3 x"}));
}

BOOST_FIXTURE_TEST_CASE(a_leader_whose_disk_hangs_hands_over, led) {
  a.disk_hangs = true;
  a.propose("x");
  wait(1'200ms);
  BOOST_TEST(a.log->leads());
  wait(500ms);
  BOOST_TEST(!a.log->leads());
  BOOST_TEST((b.log->leads() || c.log->leads()));
}

BOOST_FIXTURE_TEST_CASE(a_leader_gives_up_when_a_majority_of_disks_hang, led) {
  b.disk_hangs = c.disk_hangs = true;
  a.propose("x");
  wait(5s);
  BOOST_TEST(!a.log->leads());
  BOOST_TEST(a.committed.back() == "1 empty");
}

BOOST_FIXTURE_TEST_CASE(a_leader_stays_while_syncs_take_900_ms, led) {
  const auto term = a.log->term();
  a.disk_hangs = b.disk_hangs = c.disk_hangs = true;
  for (std::uint64_t step = 0; step < 180; ++step) {
    a.propose("x");
    wait(100ms);
    if (step % 3 == 2) { // The three disks finish at different times.
      auto& next = of(step / 3 % 3 + 1);
      next.store->step();
      next.turn();
    }
  }
  BOOST_TEST(a.log->leads());
  BOOST_TEST(a.log->term() == term);
  BOOST_TEST(a.committed.size() > 170U);
}

BOOST_AUTO_TEST_CASE(a_sole_voter_answers_no_read_with_an_old_commit_index) {
  by_hand all{1};
  auto& one = all.of(1);
  all.elect(1);
  one.propose("x");
  all.settle();
  one.start();
  one.log->campaign();
  one.turn();
  one.write();
  BOOST_REQUIRE((one.log->role() == raft_role::leader && !one.log->leads()));
  std::optional<log_index> answer;
  one.log->read_index([&](std::optional<log_index> index) { answer = index; });
  one.turn();
  all.wait(500ms);
  BOOST_TEST(answer.value_or(0) >= 2U);
}

BOOST_AUTO_TEST_SUITE_END()
