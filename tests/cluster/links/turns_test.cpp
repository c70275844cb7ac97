// Who may use the connections.

#include "cluster/links/turns.hpp"

#include <boost/test/unit_test.hpp>

#include <future>

BOOST_AUTO_TEST_SUITE(turns_test)

using troupe::cluster::links::turns;

BOOST_AUTO_TEST_CASE(who_sends_takes_no_turn_that_is_taken) {
  turns all;
  int done = 0;
  const auto one = [&] { ++done; };
  BOOST_TEST(all.try_now(one));
  const auto inside = [&] { BOOST_TEST(!all.try_now(one)); };
  BOOST_TEST(all.try_now(inside));
  all.wait(inside)();
  all.wait([&] {
    BOOST_TEST(
      !std::async(std::launch::async, [&] { return all.try_now(one); }).get());
  })();
  BOOST_TEST(done == 1);
  BOOST_TEST(all.try_now(one));
}

BOOST_AUTO_TEST_CASE(a_turn_ends_also_when_it_fails) {
  turns all;
  BOOST_CHECK_THROW(all.try_now([] { throw 1; }), int);
  BOOST_CHECK_THROW(all.wait([] { throw 1; })(), int);
  BOOST_TEST(all.try_now([] {}));
}

BOOST_AUTO_TEST_SUITE_END()
