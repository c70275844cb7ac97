#include "actors/shards/early_flushes.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(early_flushes_test)

using troupe::actors::early_flushes;

namespace {
constexpr std::size_t mib = std::size_t{1} << 20;
} // namespace

BOOST_AUTO_TEST_CASE(only_what_piles_up_beyond_the_tail_is_written_early) {
  const early_flushes early{16, 2 * mib, 64 * mib};
  BOOST_TEST(!early.is_due(0, mib, 4 * mib));
  BOOST_TEST(!early.is_due(0, mib / 8, 5 * mib));
  BOOST_TEST(early.is_due(0, mib / 4, 5 * mib));
}

BOOST_AUTO_TEST_CASE(a_shard_with_many_small_rows_waits) {
  early_flushes early{16, 2 * mib, 0};
  early.flushed(3, 1'000);
  BOOST_TEST(!early.is_due(3, mib, 2 * mib));
  BOOST_TEST(early.is_due(4, mib, 2 * mib));
}

BOOST_AUTO_TEST_CASE(early_flushes_share_their_syncs) {
  early_flushes early{16, 2 * mib, 0};
  for (int i = 1; i <= 8; ++i)
    BOOST_TEST(early.add_unsynced(mib) == (i % 4 == 0));
}

BOOST_AUTO_TEST_SUITE_END()
