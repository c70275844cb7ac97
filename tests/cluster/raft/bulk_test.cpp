// A slow bulk channel must not make a leader send its entries again.

#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(bulk_test)

using namespace troupe::test;

namespace {

void propose_large(replica& leader) {
  auto entry = by_hand_entry("large");
  for (const char letter : {'a', 'b'})
    entry->commands.emplace_back(
      troupe::shard::remove_retained_command{std::string(40'000, letter)});
  leader.log->propose(entry);
  leader.turn();
}

std::size_t large_appends(const replica& leader) {
  std::size_t count = 0;
  for (const auto& one : leader.bulk)
    count += one.second.size() > 80'000 ? 1U : 0U;
  return count;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_large_entry_is_sent_once_however_long_it_takes) {
  three all;
  all.elect(1);
  all.a.delays_bulk = true;
  propose_large(all.a);
  all.wait(3s);
  all.a.propose("small");
  all.wait(3s);
  BOOST_TEST(large_appends(all.a) == 2U); // one for each follower
  all.a.sent = std::exchange(all.a.bulk, {});
  all.wait(300ms);
  all.a.sent = std::exchange(all.a.bulk, {});
  all.wait(300ms);
  BOOST_TEST(all.c.committed.back().ends_with("small"));
  all.a.propose("fast");
  all.wait(300ms);
  BOOST_TEST(all.c.committed.back().ends_with("fast"));
}

BOOST_AUTO_TEST_CASE(a_large_probe_is_repeated_ever_more_rarely) {
  three all;
  all.elect(1);
  propose_large(all.a);
  all.settle({1, 2}); // Node 3 loses it, and rejects the next append.
  all.a.propose("small");
  all.a.delays_bulk = true;
  all.wait(5s);
  BOOST_TEST(large_appends(all.a) >= 2U);
  BOOST_TEST(large_appends(all.a) <= 5U);
  all.a.delays_bulk = false; // All those copies are lost.
  all.wait(10s);
  BOOST_TEST(all.c.committed.back().ends_with("small"));
}

BOOST_AUTO_TEST_CASE(
  a_follower_that_lost_a_whole_window_catches_up_under_load) {
  three all;
  all.elect(1);
  all.a.drops_commit_notices = true;
  for (int i = 0; i < 200; ++i) {
    all.a.propose("missed");
    all.settle({1, 2});
  }
  for (int i = 0; i < 20; ++i) { // Each heartbeat finds a new commit index.
    all.a.propose("later");
    all.wait(50ms);
  }
  BOOST_TEST(all.c.committed.size() > 200U);
}

BOOST_AUTO_TEST_SUITE_END()
