// Whose state or old entries are sent, and who waits.

#include "cluster/members/catch_up_pace.hpp"
#include "cluster/members/snapshot_window.hpp"
#include "cluster/members/state_turns.hpp"

#include <boost/test/unit_test.hpp>

#include <string>
#include <vector>

BOOST_AUTO_TEST_SUITE(turns_test)

using troupe::cluster::members::state_turns;

BOOST_AUTO_TEST_CASE(those_that_are_too_many_wait_and_begin_in_order) {
  state_turns turns;
  std::vector<std::size_t> began;
  for (std::size_t i = 0; i < state_turns::most + 3; ++i)
    turns.ask([&, i] {
      began.push_back(i);
      return true;
    });
  BOOST_TEST(began.size() == state_turns::most);
  turns.give_back();
  turns.give_back();
  BOOST_TEST(began.size() == state_turns::most + 2);
  BOOST_TEST(began.back() == state_turns::most + 1);
}

BOOST_AUTO_TEST_CASE(one_that_is_not_needed_any_more_takes_no_turn) {
  state_turns turns;
  std::size_t began = 0;
  for (std::size_t i = 0; i < state_turns::most; ++i)
    turns.ask([] { return false; });
  for (std::size_t i = 0; i < state_turns::most; ++i)
    turns.ask([&] {
      ++began;
      return true;
    });
  BOOST_TEST(began == state_turns::most);
}

namespace {

using troupe::cluster::members::catch_up_pace;

/// What a follower that always wants more gets in a second.
/// @param logged  bytes that are committed each millisecond; 0: nothing is.
std::size_t caught_up_in_a_second(std::size_t logged) {
  catch_up_pace pace;
  auto now = catch_up_pace::time_point{} + std::chrono::hours{1};
  std::size_t sum = 0;
  bool asked = false;
  for (int ms = 0; ms < 1'000; ++ms) {
    now += std::chrono::milliseconds{1};
    if (logged != 0)
      pace.committed(logged, now);
    if (!std::exchange(asked, true))
      pace.ask([&](std::size_t bytes) {
        sum += bytes;
        asked = false;
        pace.done(bytes);
      });
    pace.go_on(now, 16);
  }
  return sum;
}

} // namespace

BOOST_AUTO_TEST_CASE(old_entries_go_somewhat_faster_than_new_ones_come) {
  BOOST_TEST(caught_up_in_a_second(10) > 1'000'000U);
  BOOST_TEST(caught_up_in_a_second(10) < 1'200'000U);
  BOOST_TEST(caught_up_in_a_second(100'000) > 200'000'000U);
  BOOST_TEST(caught_up_in_a_second(100'000) < 210'000'000U);
}

BOOST_AUTO_TEST_CASE(while_nothing_is_committed_they_have_no_limit) {
  BOOST_TEST(caught_up_in_a_second(0) == 1'000 * catch_up_pace::largest_part);
}

namespace {

using troupe::cluster::members::snapshot_window;

/// Fills the window in each round trip, and lists how many parts it has taken.
std::string parts_per_round_trip(snapshot_window& window, int rounds,
                                 int round_trip_ms,
                                 std::size_t part_bytes = 256 << 10) {
  std::string counts;
  const snapshot_window::time_point start{};
  for (int round = 0; round < rounds; ++round) {
    int parts = 0;
    for (; window.has_room(); ++parts)
      window.add(part_bytes, start);
    counts += std::to_string(parts) + ' ';
    window.confirm(window.next_number(),
                   start + std::chrono::milliseconds{round_trip_ms});
  }
  return counts;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_snapshot_keeps_4_mib_in_flight_unless_the_link_is_slow) {
  snapshot_window window;
  BOOST_TEST(parts_per_round_trip(window, 6, 30) == "1 2 4 8 16 16 ");
  BOOST_TEST(parts_per_round_trip(window, 2, 30, 3 << 20) == "2 2 ");
  BOOST_TEST(parts_per_round_trip(window, 6, 2'000) == "16 8 4 2 1 1 ");
}

BOOST_AUTO_TEST_CASE(a_repeated_or_impossible_confirmation_makes_no_room) {
  snapshot_window window;
  window.add(1, {});
  BOOST_TEST(!window.confirm(0, {}));
  BOOST_TEST(!window.confirm(2, {}));
  BOOST_TEST(!window.has_room());
  BOOST_TEST(window.confirm(1, {}));
  BOOST_TEST(!window.confirm(1, {}));
}

BOOST_AUTO_TEST_SUITE_END()
