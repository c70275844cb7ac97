// What a member makes of entries that it offers more than once.

#include "cluster/raft/entry_submitter.hpp"
#include "cluster/raft/member_log.hpp"
#include "shard/log_codec.hpp"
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
  calls.now = [&] { return now; };
  member_log log{life_of(1, 1), disk.options, engine,
                 *disk.store,   test_times,   calls};
  entry_submitter submitter{
    life_of(1, 1), test_times, {calls.send, [&](const entry_ptr& x) {
                                  log.offer(x);
                                }}};
  const auto run = [&](bool writes) {
    do {
      while (engine.pending())
        engine.turn();
      if (writes && disk.store->step())
        log.raft().appended(log.raft().last_index());
    } while (engine.pending());
  };
  run(true);
  log.raft().campaign();
  run(true);
  BOOST_REQUIRE(log.raft().leads());
  submitter.set_leader(node_id{1});
  committed.clear();

  const auto given = by_hand_entry("x");
  submitter.propose(given);
  run(false);
  now += 1s;
  submitter.submit_again(); // before the first one is on the disk
  run(true);
  BOOST_REQUIRE_EQUAL(committed.size(), 2U);
  // The others have read the first one as it was sent.
  BOOST_TEST(committed[0].first != given);
  BOOST_CHECK(committed[0].second == start_time);
  BOOST_CHECK(committed[1].second == start_time + 1s);
  // Only the feed ends the repetitions, and a refused entry keeps its number.
  BOOST_TEST(submitter.is_outstanding());
  submitter.settle(false);
  BOOST_TEST(!submitter.is_outstanding());
  submitter.propose(given);
  BOOST_TEST(given->number == 1U);
  submitter.settle(true);
  submitter.propose(given);
  BOOST_TEST(given->number == 2U);
}

BOOST_AUTO_TEST_CASE(a_new_leader_gets_all_outstanding_entries_in_order) {
  std::vector<std::uint64_t> sent;
  entry_submitter submitter{life_of(1, 1),
                            test_times,
                            {[&](node_id, std::span<const std::uint8_t> bytes) {
                               sent.push_back(
                                 decode_entry(bytes, test_times).number);
                             },
                             {}}};
  submitter.set_leader(node_id{2});
  for (int i = 0; i < 3; ++i)
    submitter.propose(by_hand_entry("x"));
  submitter.settle(true);
  submitter.set_leader(node_id{3});
  submitter.settle(false); // Entry 3 is refused with entry 2.
  submitter.propose(by_hand_entry("x"));
  BOOST_TEST((sent == std::vector<std::uint64_t>{1, 2, 3, 2, 3, 2}));
  BOOST_TEST(submitter.outstanding() == 1U);
}

BOOST_AUTO_TEST_CASE(a_large_entry_is_repeated_later_than_a_small_one) {
  const auto copies_in_six_seconds = [](std::size_t topics) {
    std::size_t copies = 0;
    entry_submitter submitter{
      life_of(1, 1),
      test_times,
      {[&](node_id, std::span<const std::uint8_t>) { ++copies; }, {}}};
    submitter.set_leader(node_id{2});
    const auto entry = by_hand_entry(std::string(40'000, 'x'));
    entry->commands.resize(topics, command{entry->commands.front()});
    submitter.propose(entry);
    for (int i = 0; i < 60; ++i)
      submitter.retry();
    return copies;
  };
  BOOST_TEST(copies_in_six_seconds(1) == 7U);
  BOOST_TEST(copies_in_six_seconds(2) == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
