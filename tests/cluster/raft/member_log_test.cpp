// What a member makes of entries that it offers more than once.

#include "cluster/raft/member_log.hpp"
#include "tests/cluster/raft/three.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(member_log_test)

using namespace troupe::cluster;
using namespace troupe::shard;
using namespace troupe::test;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_CASE(an_entry_that_is_offered_again_keeps_its_first_time) {
  replica disk{1, 1}; // its store and options serve
  disk.log.reset();
  auto now = start_time;
  raft_engine engine{node_id{1}, now};
  std::vector<std::pair<entry_ptr, time_point>> committed;
  member_callbacks calls;
  calls.committed = [&](log_index, const entry_ptr& x) {
    committed.emplace_back(x, x->at);
  };
  calls.send = [](node_id, std::span<const std::uint8_t>) {};
  calls.hand_over = calls.send;
  calls.now = [&] { return now; };
  member_log log{life_of(1, 1), disk.options, engine,
                 *disk.store,   test_times,   calls};
  const auto run = [&](bool writes) {
    do {
      while (engine.pending())
        engine.turn();
      if (writes && disk.store->step())
        log.appended(log.raft().last_index());
    } while (engine.pending());
  };
  run(true);
  log.raft().campaign();
  run(true);
  BOOST_REQUIRE(log.leads());
  committed.clear();

  const auto given = by_hand_entry("x");
  log.propose(given);
  run(false);
  now += 1s;
  log.hand_over_again(); // before the first one is on the disk
  run(true);
  BOOST_REQUIRE_EQUAL(committed.size(), 2U);
  // The others have read the first one as it was sent.
  BOOST_TEST(committed[0].first != given);
  BOOST_CHECK(committed[0].second == start_time);
  BOOST_CHECK(committed[1].second == start_time + 1s);
  // Only the feed ends the repetitions, and a refused entry keeps its number.
  BOOST_TEST(log.outstanding() == 1U);
  log.settle(false);
  BOOST_TEST(log.outstanding() == 0U);
  log.propose(given);
  BOOST_TEST(given->number == 1U);
  log.settle(true);
  log.propose(given);
  BOOST_TEST(given->number == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
