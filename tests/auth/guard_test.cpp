// Wrong logins counted by address and user.

#include "auth/address_key.hpp"
#include "auth/guard.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <vector>

BOOST_AUTO_TEST_SUITE(guard_test)

using namespace troupe::auth;
using namespace std::chrono_literals;
using troupe::net::endpoint;

namespace {

const troupe::protocol::time_point start{1'000h};

guard_options three() {
  guard_options x;
  x.failures_max = 3;
  x.address_failures_max = 0;
  return x;
}

login by(std::string_view address, std::string_view user_name,
         std::string_view client_id = "c") {
  return {address, user_name, client_id};
}

/// At the address "a".
void lock_alice(guard& rules) {
  for (int i = 0; i < 3; ++i)
    rules.failed(by("a", "alice"), start);
}

std::string key(const char* text) {
  return address_key(endpoint::parse(text).value());
}

} // namespace

BOOST_AUTO_TEST_CASE(the_last_failure_of_a_window_locks_for_a_while) {
  guard rules{three()};
  BOOST_TEST(!rules.failed(by("a", "alice"), start));
  BOOST_TEST(!rules.failed(by("a", "alice"), start + 10s));
  BOOST_TEST(!rules.refused_for(by("a", "alice"), start + 20s).has_value());
  BOOST_TEST((rules.failed(by("a", "alice"), start + 20s) == locked::user));
  BOOST_TEST((rules.refused_for(by("a", "alice"), start + 21s) == 299s));
  BOOST_TEST((rules.refused_for(by("a", "alice"), start + 319'999ms) == 1s));
  BOOST_TEST(!rules.refused_for(by("a", "alice"), start + 320s).has_value());
  // And from the beginning.
  BOOST_TEST(!rules.failed(by("a", "alice"), start + 320s));
}

BOOST_AUTO_TEST_CASE(neither_another_user_nor_another_address_is_locked) {
  guard rules{three()};
  lock_alice(rules);
  BOOST_TEST(rules.refused_for(by("a", "alice"), start).has_value());
  BOOST_TEST(!rules.refused_for(by("a", "bob"), start).has_value());
  BOOST_TEST(!rules.refused_for(by("b", "alice"), start).has_value());
  BOOST_TEST(!rules.refused_for(by("", "aalice"), start).has_value());
}

BOOST_AUTO_TEST_CASE(an_operator_lifts_a_lock) {
  auto how = three();
  how.address_failures_max = 5;
  guard rules{how};
  lock_alice(rules);
  BOOST_TEST(!rules.unlock("a", std::nullopt, start));
  BOOST_TEST(!rules.unlock("a", "bob", start));
  BOOST_TEST(!rules.unlock("b", "alice", start));
  BOOST_TEST(rules.unlock("a", "alice", start));
  BOOST_TEST(!rules.refused_for(by("a", "alice"), start).has_value());
  BOOST_TEST(!rules.unlock("a", "alice", start));
  for (int i = 0; i < 2; ++i)
    rules.failed(by("a", "bob"), start);
  for (const auto* name : {"carol", "dave"}) {
    BOOST_TEST(!rules.failed(by("a", name), start)); // its one try
    BOOST_TEST(rules.refused_for(by("a", name), start).has_value());
  }
  BOOST_TEST(rules.unlock("a", "dave", start));
  BOOST_TEST(!rules.refused_for(by("a", "dave"), start).has_value());
  BOOST_TEST(rules.unlock("a", std::nullopt, start));
  BOOST_TEST(!rules.refused_for(by("a", "carol"), start).has_value());
  BOOST_TEST(!rules.unlock("a", "carol", start));
}

BOOST_AUTO_TEST_CASE(failures_that_are_far_apart_lock_nobody) {
  guard rules{three()};
  for (int i = 0; i < 100; ++i)
    BOOST_TEST(!rules.failed(by("a", "alice"), start + i * 31s));
}

BOOST_AUTO_TEST_CASE(a_right_password_forgets_the_failures_before_it) {
  guard rules{three()};
  for (int i = 0; i < 10; ++i) {
    BOOST_TEST(!rules.failed(by("a", "alice"), start));
    BOOST_TEST(!rules.failed(by("a", "alice"), start));
    rules.succeeded(by("a", "alice"), start);
  }
}

BOOST_AUTO_TEST_CASE(a_locked_address_is_open_to_users_that_were_right_there) {
  auto options = three();
  options.address_failures_max = 10;
  guard rules{options};
  rules.succeeded(by("a", "known"), start);
  rules.succeeded(by("b", "elsewhere"), start);
  const auto name = [](int i) { return "user" + std::to_string(i); };
  for (int i = 0; i < 9; ++i)
    BOOST_TEST(!rules.failed(by("a", name(i)), start));
  BOOST_TEST(!rules.is_locked("a", start));
  BOOST_TEST((rules.failed(by("a", name(9)), start) == locked::address));
  BOOST_TEST(rules.is_locked("a", start));
  // A right password comes in, also the first one of its user.
  BOOST_TEST(!rules.refused_for(by("a", "new"), start).has_value());
  rules.succeeded(by("a", "new"), start);
  // Other names have one wrong login each,
  for (int i = 0; i < 9; ++i) {
    BOOST_TEST(!rules.refused_for(by("a", name(i)), start).has_value());
    BOOST_TEST(!rules.failed(by("a", name(i)), start));
    BOOST_TEST((rules.refused_for(by("a", name(i)), start) == 300s));
  }
  // and ten in all.
  BOOST_TEST(!rules.refused_for(by("a", "elsewhere"), start).has_value());
  rules.failed(by("a", "elsewhere"), start);
  BOOST_TEST(rules.refused_for(by("a", "one more"), start).has_value());
  for (const auto* x : {"known", "new"}) {
    // One of them may mistype as ever.
    BOOST_TEST(!rules.failed(by("a", x), start));
    BOOST_TEST(!rules.refused_for(by("a", x), start).has_value());
  }
  BOOST_TEST(!rules.refused_for(by("a", ""), start).has_value());
  BOOST_TEST(!rules.refused_for(by("b", "user1"), start).has_value());
  BOOST_TEST(!rules.refused_for(by("a", "user1"), start + 300s).has_value());
  BOOST_TEST(!rules.failed(by("a", "user1"), start + 300s));
  BOOST_TEST(!rules.refused_for(by("a", "user1"), start + 300s).has_value());
}

BOOST_AUTO_TEST_CASE(
  clients_that_share_a_locked_user_go_on_if_they_were_right) {
  guard rules{three()};
  rules.succeeded(by("a", "alice", "till-1"), start);
  rules.succeeded(by("a", "alice", "till-2"), start);
  lock_alice(rules);
  BOOST_TEST(rules.refused_for(by("a", "alice", "new"), start).has_value());
  BOOST_TEST(!rules.refused_for(by("a", "alice", "till-1"), start).has_value());
  // That one of them comes and goes lifts no lock.
  rules.succeeded(by("a", "alice", "till-1"), start);
  BOOST_TEST(rules.refused_for(by("a", "alice", "new"), start).has_value());
  // Whoever says such a client id has one guess.
  BOOST_TEST(!rules.failed(by("a", "alice", "till-1"), start));
  BOOST_TEST(rules.refused_for(by("a", "alice", "till-1"), start).has_value());
  BOOST_TEST(!rules.refused_for(by("a", "alice", "till-2"), start).has_value());
  BOOST_TEST(rules.unlock("a", "alice", start));
  BOOST_TEST(!rules.refused_for(by("a", "alice", "till-1"), start).has_value());
}

BOOST_AUTO_TEST_CASE(a_guess_is_new_once_for_each_address_and_user) {
  guard rules{three()};
  BOOST_TEST(rules.is_new_guess(by("a", "alice"), 1));
  BOOST_TEST(!rules.is_new_guess(by("a", "alice", "another client"), 1));
  BOOST_TEST(rules.is_new_guess(by("a", "alice"), 2));
  BOOST_TEST(rules.is_new_guess(by("a", "bob"), 1));
  BOOST_TEST(rules.is_new_guess(by("b", "alice"), 1));
}

BOOST_AUTO_TEST_CASE(other_limits_lift_locks_and_forget_nobody_who_was_right) {
  guard rules{three()};
  rules.succeeded(by("a", "alice", "till"), start);
  lock_alice(rules);
  rules.set_options(three());
  BOOST_TEST(rules.size() == 0U);
  BOOST_TEST(!rules.refused_for(by("a", "alice"), start).has_value());
  BOOST_TEST((rules.standing_of(by("a", "alice"), start) == standing::proven));
}

BOOST_AUTO_TEST_CASE(what_is_known_of_a_client_is_its_standing) {
  guard rules{{}};
  const auto of = [&](std::string_view address, std::string_view user) {
    return rules.standing_of(by(address, user), start + 1s);
  };
  BOOST_TEST((of("a", "alice") == standing::unknown));
  rules.failed(by("a", "x"), start);
  BOOST_TEST((of("a", "alice") == standing::doubtful));
  BOOST_TEST((of("b", "alice") == standing::unknown));
  rules.succeeded(by("a", "alice"), start);
  BOOST_TEST((of("a", "alice") == standing::proven));
  BOOST_TEST((of("a", "x") == standing::unknown)); // a neighbour was right
  rules.failed(by("b", "x"), start);
  BOOST_TEST((of("b", "alice") == standing::doubtful));
  BOOST_TEST(
    (rules.standing_of(by("b", "alice"), start + 61s) == standing::unknown));
}

BOOST_AUTO_TEST_CASE(the_newest_marks_are_remembered_in_bounded_memory) {
  recent_marks marks{1'000};
  BOOST_TEST(!marks.has(1));
  std::uint64_t seed = 1;
  const auto next = [&seed] { // splitmix64
    auto x = seed += 0x9E3779B97F4A7C15U;
    x = (x ^ x >> 30U) * 0xBF58476D1CE4E5B9U;
    x = (x ^ x >> 27U) * 0x94D049BB133111EBU;
    return (x ^ x >> 31U) | 1U;
  };
  const auto often = next();
  std::vector<std::uint64_t> all;
  for (int i = 0; i < 10'000; ++i) {
    all.push_back(next());
    marks.add(all.back());
    marks.add(often);
  }
  BOOST_TEST(marks.has(often));
  const auto known = [&](std::size_t from, std::size_t to) {
    return std::count_if(all.begin() + static_cast<std::ptrdiff_t>(from),
                         all.begin() + static_cast<std::ptrdiff_t>(to),
                         [&](auto x) { return marks.has(x); });
  };
  BOOST_TEST(known(9'700, 10'000) > 290);
  BOOST_TEST(known(0, 5'000) < 50);
  recent_marks none{0};
  none.add(1);
  BOOST_TEST(!none.has(1));
}

BOOST_AUTO_TEST_CASE(what_was_under_way_when_the_lock_came_does_not_extend_it) {
  guard rules{three()};
  lock_alice(rules);
  for (int i = 0; i < 100; ++i)
    BOOST_TEST(!rules.failed(by("a", "alice"), start + 299s));
  BOOST_TEST(!rules.refused_for(by("a", "alice"), start + 300s).has_value());
}

BOOST_AUTO_TEST_CASE(the_table_is_bounded_and_forgets_the_oldest) {
  auto options = three();
  options.entries_max = 100;
  guard rules{options};
  lock_alice(rules);
  for (int i = 0; i < 99; ++i)
    rules.failed(by("a", std::string(60'000, 'x') + std::to_string(i)), start);
  BOOST_TEST(rules.size() == 100U);
  BOOST_TEST(rules.refused_for(by("a", "alice"), start).has_value());
  rules.failed(by("a", "one more"), start);
  BOOST_TEST(rules.size() == 100U);
  BOOST_TEST(!rules.refused_for(by("a", "alice"), start).has_value());
}

BOOST_AUTO_TEST_CASE(who_says_no_name_counts_for_the_address_alone) {
  guard rules{three()};
  for (int i = 0; i < 10; ++i)
    BOOST_TEST(!rules.failed(by("a", ""), start));
  BOOST_TEST(!rules.refused_for(by("a", ""), start).has_value());
  auto options = three();
  options.address_failures_max = 2;
  guard strict{options};
  BOOST_TEST(!strict.failed(by("a", ""), start));
  BOOST_TEST((strict.failed(by("a", ""), start) == locked::address));
  // It can guess nothing, but may prove a name later.
  BOOST_TEST(!strict.refused_for(by("a", ""), start).has_value());
}

BOOST_AUTO_TEST_CASE(many_names_do_not_push_out_a_locked_address) {
  auto options = three();
  options.address_failures_max = 1;
  options.entries_max = 10;
  guard rules{options};
  rules.failed(by("a", "x"), start);
  for (int i = 0; i < 1'000; ++i)
    rules.failed(by("a", std::to_string(i)), start + 1s);
  BOOST_TEST(rules.refused_for(by("a", "y"), start + 2s).has_value());
}

BOOST_AUTO_TEST_CASE(without_limits_nobody_is_ever_locked) {
  guard_options options;
  options.failures_max = 0;
  options.address_failures_max = 0;
  guard rules{options};
  for (int i = 0; i < 1'000; ++i)
    BOOST_TEST(!rules.failed(by("a", "alice"), start));
  BOOST_TEST(rules.size() == 0U);
}

BOOST_AUTO_TEST_CASE(who_has_a_network_of_addresses_is_one_sender) {
  BOOST_TEST(key("192.0.2.1:1") == key("192.0.2.1:2"));
  BOOST_TEST(key("192.0.2.1:1") != key("192.0.2.2:1"));
  BOOST_TEST(key("192.0.2.1:1") == key("[::ffff:192.0.2.1]:1"));
  BOOST_TEST(key("[2001:db8::1]:1") == key("[2001:db8::ffff:1]:1"));
  BOOST_TEST(key("[2001:db8::1]:1") != key("[2001:db8:0:1::1]:1"));
  BOOST_TEST(address_key(endpoint{}) != key("192.0.2.1:1"));
}

BOOST_AUTO_TEST_SUITE_END()
