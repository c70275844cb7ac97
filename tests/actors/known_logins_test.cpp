// The marks of known logins in one record.

#include "actors/clients/access/known_logins.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(known_logins_test)

using troupe::actors::login_bucket;

BOOST_AUTO_TEST_CASE(a_mark_does_not_match_across_two_others) {
  login_bucket bucket{{}};
  bucket.add(0x6162'6364);
  bucket.add(0x6566'6768);
  BOOST_TEST(bucket.bytes() == "abcdefgh");
  BOOST_TEST((bucket.has(0x6566'6768) && !bucket.needs(0x6162'6364)));
  BOOST_TEST(!bucket.has(0x6364'6566));
}

BOOST_AUTO_TEST_CASE(a_full_bucket_keeps_the_clients_that_come_back) {
  login_bucket bucket{{}};
  constexpr std::uint32_t regular = 1'000'000;
  std::size_t writes = 0;
  for (std::uint32_t once = 1; once <= 5'000; ++once) {
    if (once % 50 == 1 && bucket.needs(regular)) {
      bucket.add(regular);
      ++writes;
    }
    bucket.add(once);
    BOOST_TEST_REQUIRE(bucket.has(regular));
  }
  BOOST_TEST(writes <= 6U);
  BOOST_TEST(bucket.bytes().size() == 4 * login_bucket::marks_max);
  BOOST_TEST((!bucket.has(1) && bucket.has(4'000)));
}

BOOST_AUTO_TEST_SUITE_END()
