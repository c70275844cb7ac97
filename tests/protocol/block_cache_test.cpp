#include "protocol/block_cache.hpp"

#include <boost/test/unit_test.hpp>

#include <cstring>
#include <set>
#include <thread>

BOOST_AUTO_TEST_SUITE(block_cache_test)

using troupe::protocol::block_cache;

BOOST_AUTO_TEST_CASE(
  blocks_that_another_thread_frees_have_one_owner_at_a_time) {
  constexpr std::size_t size = 100;
  constexpr std::size_t many = 10'000; // more than all lists hold
  for (int round = 0; round != 4; ++round) {
    std::uint8_t size_class = 0;
    std::set<void*> blocks;
    for (std::size_t i = 0; i != many; ++i)
      blocks.insert(
        std::memset(block_cache::acquire(size, size_class), 1, size));
    BOOST_TEST_REQUIRE(blocks.size() == many);
    std::thread{[&] {
      for (auto* x : blocks)
        block_cache::release(x, size_class);
    }}.join();
  }
}

BOOST_AUTO_TEST_SUITE_END()
