// The time that a shard has from its log.

#include "tests/shard/support.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(shard_time_test)

using namespace troupe::shard;
using namespace troupe::test;

BOOST_AUTO_TEST_CASE(time_goes_on_from_the_first_entry_however_old_it_is) {
  test_shard shard;
  shard.now = time_point{-1h}; // before the machine booted
  shard(time_command{});
  BOOST_TEST((shard.state.last_time() == time_point{-1h}));
  shard.now = time_point{-2h}; // of a leader whose clock is behind
  shard(time_command{});
  BOOST_TEST((shard.state.last_time() == time_point{-1h}));
  shard.now = time_point{1h};
  shard(time_command{});
  BOOST_TEST((shard.state.last_time() == time_point{1h}));
}

BOOST_AUTO_TEST_SUITE_END()
