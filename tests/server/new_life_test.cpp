// How often a process may begin again by itself.

#include "server/process/new_life.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(new_life_test)

using troupe::server::new_lives;

BOOST_AUTO_TEST_CASE(a_process_begins_again_a_few_times) {
  new_lives its;
  BOOST_TEST(!its.again());
  std::int64_t now = 1'000;
  for (std::size_t i = 0; i < new_lives::most; ++i) {
    const auto text = its.next(now += 10);
    BOOST_REQUIRE(text.has_value());
    its = new_lives{*text};
    BOOST_TEST(its.again());
  }
  BOOST_TEST(!its.next(now + 10).has_value());
  // The first time was long ago by then, the others were not.
  now = 1'010 + new_lives::span.count();
  BOOST_REQUIRE(its.next(now).has_value());
  BOOST_TEST(!new_lives{*its.next(now)}.next(now).has_value());
}

BOOST_AUTO_TEST_CASE(what_cannot_be_read_counts_for_nothing) {
  BOOST_TEST(!new_lives{"x 1 2"}.again());
  BOOST_TEST((new_lives{"7 x"}.next(8) == "7 8"));
}

BOOST_AUTO_TEST_SUITE_END()
