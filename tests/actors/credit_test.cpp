// A reactor that stops reading for lack of credit is always woken.

#include "actors/runtime/credit.hpp"

#include <boost/test/unit_test.hpp>

#include <thread>

BOOST_AUTO_TEST_SUITE(credit_test)

using troupe::actors::credit_account;

BOOST_AUTO_TEST_CASE(only_an_exhausted_sender_is_woken_and_only_once) {
  credit_account account;
  account.use(2);
  BOOST_TEST(!account.is_exhausted(3));
  BOOST_TEST(!account.give_back(1));
  BOOST_TEST(account.is_exhausted(1));
  BOOST_TEST(account.give_back(1));
  account.use(1);
  BOOST_TEST(!account.give_back(1));
}

BOOST_AUTO_TEST_CASE(credit_that_returns_during_the_check_loses_no_wake_up) {
  constexpr std::size_t rounds = 200'000;
  std::vector<credit_account> accounts(rounds);
  std::vector<std::uint8_t> is_stalled(rounds);
  std::vector<std::uint8_t> is_woken(rounds);
  std::thread receiver{[&] {
    for (std::size_t i = 0; i < rounds; ++i) {
      while (accounts[i].used() == 0) {
      }
      is_woken[i] = accounts[i].give_back(1) ? 1 : 0;
    }
  }};
  for (std::size_t i = 0; i < rounds; ++i) {
    accounts[i].use(1);
    // A pause of varying length moves the check across the receiver's answer.
    for (std::size_t pause = 0; pause < i % 128; ++pause)
      static_cast<void>(accounts[i].used());
    is_stalled[i] = accounts[i].is_exhausted(1) ? 1 : 0;
  }
  receiver.join();
  std::size_t lost = 0;
  for (std::size_t i = 0; i < rounds; ++i)
    lost += is_stalled[i] > is_woken[i] ? 1 : 0;
  BOOST_TEST(lost == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
