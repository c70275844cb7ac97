#include "shard/groups/member_room.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(member_room_test)

using namespace troupe::shard;

namespace {

constexpr auto full_node = life_of(1, 1);

/// Finishes messages, and gives new ones at once. @returns how many these are.
std::size_t exchange_messages(member_room& room, int finished) {
  std::size_t given = 0;
  for (int i = 0; i < finished; ++i)
    for (room.note_finished(full_node); room.of(full_node) != 0; ++given)
      room.note_given(full_node);
  return given;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_full_node_gets_little_more_than_it_finishes) {
  member_room room;
  room.note_full(full_node);
  BOOST_TEST(room.of(full_node) == 0U);
  BOOST_TEST(room.of(life_of(2, 1)) == member_room::unlimited);
  BOOST_TEST(exchange_messages(room, 160) == 170U);
}

BOOST_AUTO_TEST_CASE(a_node_that_returns_nothing_more_loses_its_limit) {
  member_room room;
  room.note_full(full_node);
  exchange_messages(room, 256);
  BOOST_TEST(exchange_messages(room, 100) == 200U);
  for (int i = 0; i < 512; ++i)
    room.note_finished(full_node);
  BOOST_TEST(room.of(full_node) == member_room::unlimited);
}

BOOST_AUTO_TEST_CASE(a_retry_frees_only_nodes_that_finished_nothing) {
  member_room room;
  room.note_full(full_node);
  exchange_messages(room, 1);
  BOOST_TEST(!room.is_worth_filling(full_node, 1'000));
  room.retry();
  BOOST_TEST(room.of(full_node) == 32U);
  BOOST_TEST(room.is_worth_filling(full_node, 1'000));
  room.retry();
  BOOST_TEST(room.of(full_node) == member_room::unlimited);
}

BOOST_AUTO_TEST_SUITE_END()
