// The time of a shard, as nodes with other clocks have it.

#include "actors/shards/shard_clock.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(shard_clock_test)

using namespace std::chrono_literals;
using troupe::actors::shard_clock;

namespace {

/// This node's clock shows a minute less than that of the leader.
const shard_clock::time_point here{100h};
const auto there = here + 1min;

} // namespace

BOOST_AUTO_TEST_CASE(a_node_that_is_alone_has_the_shards_time) {
  const shard_clock alone;
  BOOST_TEST((alone.shard_time(here) == here));
  BOOST_TEST((alone.node_time(here) == here));
}

BOOST_AUTO_TEST_CASE(an_entry_that_comes_back_tells_how_clocks_differ) {
  shard_clock x;
  x.take_own(there + 20ms, here, here + 50ms);
  const auto next = x.shard_time(here + 1h);
  BOOST_TEST((next >= there + 1h - 30ms));
  BOOST_TEST((next <= there + 1h + 25ms));
  BOOST_TEST((x.node_time(next) == here + 1h));
  // A slow one does not spoil it: its leader had it long before.
  x.take_own(there + 2h, here + 1h, here + 10h);
  x.take(there + 3h, here + 11h);
  BOOST_TEST((x.shard_time(here + 1h) == next));
}

BOOST_AUTO_TEST_CASE(the_earliest_time_is_due_on_a_node_that_is_behind) {
  shard_clock x;
  x.take(there, here);
  constexpr auto earliest = shard_clock::time_point::min();
  BOOST_TEST((x.node_time(earliest) == earliest));
}

BOOST_AUTO_TEST_CASE(a_leader_that_is_behind_holds_the_others_back) {
  shard_clock x;
  x.take_own(here - 1min, here, here + 10ms);
  BOOST_TEST((x.shard_time(here) <= here - 1min + 5ms));
}

BOOST_AUTO_TEST_CASE(its_own_entries_do_not_change_a_leaders_time) {
  shard_clock x;
  for (int i = 0; i < 1'000; ++i) {
    const auto now = here + i * 10ms + 400us;
    x.take_own(now - 400us, now, now + 5ms); // stored in whole milliseconds
  }
  BOOST_TEST((x.shard_time(here) == here));
}

BOOST_AUTO_TEST_CASE(a_moment_before_a_frozen_clock_keeps_its_time) {
  using namespace std::chrono_literals;
  troupe::actors::shard_clock frozen;
  const troupe::protocol::time_point before{1h};
  frozen.take(before, before);
  for (auto missed = 0ms; missed <= 4s; missed += 2ms)
    frozen.take(before + 1s + missed, before + 1s);
  BOOST_CHECK(frozen.past_shard_time(before) == before);
  BOOST_CHECK(frozen.past_shard_time(before + 2s) == before + 6s);
}

BOOST_AUTO_TEST_SUITE_END()
