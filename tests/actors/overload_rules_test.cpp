#include "actors/observation/overload_rules.hpp"
#include "actors/observation/slow_subscriptions.hpp"

#include <boost/test/unit_test.hpp>

#include <random>

BOOST_AUTO_TEST_SUITE(overload_rules_test)

using namespace troupe::actors;
using namespace std::chrono_literals;

namespace {

overload_options limits() {
  overload_options x;
  x.node_bytes = 1'000;
  x.connection_bytes = 100;
  x.shed_part = 0.5;
  return x;
}

int level(overload_rules& of, const overload_rules::figures& now) {
  return static_cast<int>(of.look(now).level);
}

} // namespace

BOOST_AUTO_TEST_CASE(steps_are_taken_in_their_order_as_more_waits) {
  overload_rules x{limits()};
  int last = 0;
  for (std::uint64_t bytes = 0; bytes < 2'000; ++bytes) {
    const auto now = level(x, {bytes, 0, 0, false});
    BOOST_REQUIRE(now == last || now == last + 1);
    last = now;
  }
  BOOST_TEST(last == 3);
  overload_rules fresh{limits()};
  BOOST_TEST(level(fresh, {100, 300, 100, false}) == 0);
  BOOST_TEST(level(fresh, {100, 301, 100, false}) == 1);
  BOOST_TEST(level(fresh, {701, 0, 300, false}) == 2);
  BOOST_TEST(level(fresh, {1'201, 0, 300, false}) == 3);
}

BOOST_AUTO_TEST_CASE(a_step_is_left_a_fifth_below_where_it_was_taken) {
  overload_rules x{limits()};
  BOOST_TEST(level(x, {1'001, 0, 0, false}) == 2);
  BOOST_TEST(level(x, {801, 0, 0, false}) == 2);
  BOOST_TEST(level(x, {800, 0, 0, false}) == 1);
  BOOST_TEST(level(x, {1'000, 0, 0, false}) == 1);
  BOOST_TEST(level(x, {401, 0, 0, false}) == 1);
  BOOST_TEST(level(x, {400, 0, 0, false}) == 0);
}

BOOST_AUTO_TEST_CASE(queues_slow_nobody_unless_they_outgrow_their_relief) {
  overload_rules x{limits()};
  BOOST_TEST(level(x, {500, 1'400, 0, false}) == 1);
  BOOST_TEST(level(x, {0, 2'001, 0, false}) == 2);
}

BOOST_AUTO_TEST_CASE(sessions_end_above_the_bound_until_a_fifth_is_free) {
  const auto is_full = [](std::uint64_t bytes, bool already, bool is_short) {
    return overload_rules::are_queues_full({5'000, bytes, 5'000, is_short},
                                           limits(), already);
  };
  BOOST_TEST(!is_full(1'000, false, false));
  BOOST_TEST(is_full(1'001, false, false));
  BOOST_TEST(is_full(801, true, false));
  BOOST_TEST(!is_full(800, true, false));
  BOOST_TEST(is_full(126, false, true));
  BOOST_TEST(!is_full(125, false, true));
}

BOOST_AUTO_TEST_CASE(each_connection_brings_places_but_no_room_for_messages) {
  auto how = limits();
  constexpr std::uint64_t places = 3'000 * queue_place_bytes;
  BOOST_TEST(charged_queue_bytes(places + 7, 3'000, 500, how) == 7U);
  BOOST_TEST(charged_queue_bytes(places, 3'000, 2, how) == places / 3);
  how.free_places_bytes = 10;
  BOOST_TEST(charged_queue_bytes(places, 3'000, 500, how) == places - 10);
}

BOOST_AUTO_TEST_CASE(short_memory_takes_all_steps_at_once) {
  overload_rules x{limits()};
  const auto& now = x.look({0, 0, 0, true});
  BOOST_TEST((now.level == overload_level::refusing));
  BOOST_TEST(now.memory_high);
  BOOST_TEST(level(x, {0, 0, 0, false}) == 0);
}

BOOST_AUTO_TEST_CASE(what_is_switched_off_takes_no_step) {
  auto how = limits();
  overload_rules x{how};
  BOOST_TEST(level(x, {5'000, 0, 0, true}) == 3);
  how.enable = false;
  x.set_options(how);
  BOOST_TEST(level(x, {5'000, 0, 0, true}) == 0);
  BOOST_TEST(!commit_bound::exceeded(1'000, how, false));
}

BOOST_AUTO_TEST_CASE(a_client_that_waits_goes_on_at_half_of_its_bound) {
  BOOST_TEST(!commit_bound::exceeded(100, limits(), false));
  BOOST_TEST(commit_bound::exceeded(101, limits(), false));
  BOOST_TEST(commit_bound::exceeded(51, limits(), true));
  BOOST_TEST(!commit_bound::exceeded(50, limits(), true));
}

// ---- slow subscribers ------------------------------------------------------

namespace {

slow_subs_options slow_limits() {
  slow_subs_options x;
  x.enable = true;
  x.threshold = 500ms;
  x.top = 3;
  x.expire = 300s;
  return x;
}

const slow_subscriptions::time_point zero{};

std::string text_of(slow_subscriptions& of,
                    slow_subscriptions::time_point now) {
  std::string all;
  for (const auto& x : of.list(now))
    all +=
      x.client_id + '/' + x.topic + ':' + std::to_string(x.took.count()) + ' ';
  return all;
}

} // namespace

BOOST_AUTO_TEST_CASE(the_slowest_pairs_of_client_and_topic_are_kept_in_order) {
  slow_subscriptions x{slow_limits()};
  x.note("a", "t", 600ms, zero);
  x.note("b", "t", 800ms, zero);
  x.note("a", "u", 700ms, zero);
  x.note("c", "t", 550ms, zero); // there are three that are slower
  x.note("d", "t", 499ms, zero); // not slow
  BOOST_TEST(text_of(x, zero) == "b/t:800 a/u:700 a/t:600 ");
  x.note("c", "t", 2s, zero);
  BOOST_TEST(text_of(x, zero) == "c/t:2000 b/t:800 a/u:700 ");
  x.note("a", "u", 900ms, zero);
  x.note("a", "u", 650ms, zero); // not the longest of its times
  BOOST_TEST(text_of(x, zero) == "c/t:2000 a/u:900 b/t:800 ");
}

BOOST_AUTO_TEST_CASE(a_pair_that_was_not_slow_for_long_is_forgotten) {
  slow_subscriptions x{slow_limits()};
  x.note("a", "t", 600ms, zero);
  x.note("b", "t", 800ms, zero + 200s);
  BOOST_TEST(text_of(x, zero + 300s) == "b/t:800 a/t:600 ");
  BOOST_TEST(text_of(x, zero + 301s) == "b/t:800 ");
  x.note("b", "t", 700ms, zero + 501s);
  BOOST_TEST(text_of(x, zero + 501s) == "b/t:700 ");
}

BOOST_AUTO_TEST_CASE(slow_subscribers_are_looked_after_only_if_wanted) {
  auto how = slow_limits();
  how.enable = false;
  slow_subscriptions x{how};
  x.note("a", "t", 600ms, zero);
  BOOST_TEST(text_of(x, zero).empty());
  how.enable = true;
  x.set_options(how);
  for (int i = 0; i < 3; ++i)
    x.note(std::to_string(i), "t", 600ms + i * 1ms, zero);
  how.top = 1;
  x.set_options(how);
  BOOST_TEST(text_of(x, zero) == "2/t:602 ");
  how.enable = false;
  x.set_options(how);
  BOOST_TEST(text_of(x, zero).empty());
}

BOOST_AUTO_TEST_SUITE_END()
