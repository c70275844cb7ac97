// When what members had on a node that has ended may go to others.

#include "actors/shards/ended_lives.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(ended_lives_test)

using troupe::actors::ended_lives;
using troupe::shard::life_of;

BOOST_AUTO_TEST_CASE(a_life_is_settled_when_all_shards_have_said_so) {
  constexpr std::size_t shards = 3;
  ended_lives all;
  const auto settled = [&](std::uint32_t start) {
    return all.are_settled(shards, life_of(2, start));
  };
  BOOST_TEST(!settled(5));
  all.settled(0, life_of(2, 5));
  all.settled(2, life_of(2, 5));
  BOOST_TEST(!settled(5)); // shard 1 has yet to
  all.settled(1, life_of(2, 4));
  BOOST_TEST(settled(4));
  BOOST_TEST(!settled(5));
  all.settled(1, life_of(2, 6));
  BOOST_TEST(settled(5));
  BOOST_TEST(!all.are_settled(shards, life_of(3, 1))); // another node
}

BOOST_AUTO_TEST_SUITE_END()
