// Leases and lives, on a clock that is moved by hand.

#include "cluster/members/cluster_clock.hpp"
#include "cluster/members/lease.hpp"
#include "cluster/members/lives.hpp"
#include "shard/record_error.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(rules_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;
using troupe::shard::life_of;
using troupe::shard::node_life;

namespace {

using lives_list = std::vector<node_life>;
const lease::time_point start{1h};

/// Ticks ten times a second. @returns what the last tick said.
lives_list pass(lives& of, lives::time_point& now,
                std::chrono::milliseconds time, const lives_list& begun,
                bool leads = true) {
  lives_list over;
  for (const auto until = now + time; now < until;) {
    now += 100ms;
    over = of.tick(now, leads, begun);
  }
  return over;
}

} // namespace

BOOST_AUTO_TEST_CASE(a_lease_counts_from_the_question) {
  lease own{10s};
  BOOST_TEST((own.at(start) == lease::standing::lost));
  BOOST_TEST(own.asks(start));
  BOOST_TEST(!own.asks(start + 999ms));
  BOOST_TEST(own.asks(start + 1s));
  own.answered(start); // three seconds later
  BOOST_TEST((own.at(start + 3s) == lease::standing::good));
  BOOST_TEST((own.at(start + 4'999ms) == lease::standing::good));
  BOOST_TEST((own.at(start + 5s) == lease::standing::doubtful));
  BOOST_TEST((own.at(start + 9'999ms) == lease::standing::doubtful));
  BOOST_TEST((own.at(start + 10s) == lease::standing::lost));
  own.answered(start + 1s);
  own.answered(start); // answers may come in any order
  BOOST_TEST((own.at(start + 10s) == lease::standing::doubtful));
  own.answered(start + 20s);
  BOOST_TEST((own.at(start + 20s) == lease::standing::good));
}

BOOST_AUTO_TEST_CASE(a_silent_node_is_given_up_after_its_lease) {
  lives all{10s};
  auto now = start;
  const lives_list begun{life_of(2, 5), life_of(3, 1)};
  BOOST_TEST(pass(all, now, 9s, begun).empty());
  all.heard(3);
  BOOST_TEST((pass(all, now, 1'300ms, begun) == lives_list{life_of(2, 5)}));
  all.heard(2);
  BOOST_TEST(pass(all, now, 100ms, begun).empty());
}

BOOST_AUTO_TEST_CASE(the_time_before_a_node_was_heard_is_no_silence) {
  lives all{10s};
  auto now = start;
  const lives_list begun{life_of(2, 5)};
  pass(all, now, 1s, begun);
  now += 300ms;
  all.heard(2);
  all.tick(now, true, begun);
  BOOST_TEST(pass(all, now, 10s, begun).empty()); // its lease lasts so long
  BOOST_TEST(pass(all, now, 100ms, begun).size() == 1U);
}

BOOST_AUTO_TEST_CASE(what_was_before_a_leader_led_does_not_count) {
  lives all{10s};
  auto now = start;
  const lives_list begun{life_of(2, 5)};
  BOOST_TEST(pass(all, now, 60s, begun, false).empty());
  BOOST_TEST(pass(all, now, 10s, begun).empty());
  BOOST_TEST(pass(all, now, 200ms, begun).size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_leader_that_was_stopped_itself_gives_nobody_up) {
  lives all{10s};
  auto now = start;
  const lives_list begun{life_of(2, 5)};
  BOOST_TEST(pass(all, now, 1s, begun).empty());
  now += 1h;
  BOOST_TEST(all.tick(now, true, begun).empty());
}

BOOST_AUTO_TEST_CASE(a_process_that_has_ended_is_given_up_at_once) {
  lives all{10s};
  auto now = start;
  const lives_list begun{life_of(2, 5), life_of(3, 1)};
  all.ended(life_of(2, 6));
  all.ended(life_of(2, 4)); // older news changes nothing
  BOOST_TEST((pass(all, now, 100ms, begun) == lives_list{life_of(2, 5)}));
  BOOST_TEST(pass(all, now, 100ms, begun, false).empty());
  BOOST_TEST(pass(all, now, 100ms, {life_of(2, 6)}).empty());
}

BOOST_AUTO_TEST_CASE(what_all_nodes_are_told_can_be_read) {
  const auto life = life_of(3, 17);
  BOOST_TEST(ended_key(3) == "ended/3");
  BOOST_TEST((read_ended(ended_value(life)) == life));
  for (const auto* wrong : {"", "x", "3 ", "-1", "7", "99999999999"})
    BOOST_TEST(!read_ended(wrong), wrong);
}

// ---- the time of all --------------------------------------------------------

namespace {

using troupe::cluster::members::cluster_clock;

/// Nodes that tell each other at once what they know of the time.
struct clocks {
  explicit clocks(std::size_t count) {
    for (std::uint32_t i = 1; i <= count; ++i)
      all.emplace_back(i, count);
  }
  cluster_clock& of(std::uint32_t node) { return all[node - 1]; }
  void begin(std::uint32_t node, std::int64_t wall, std::int64_t greatest = 0) {
    of(node).begin(start, {wall, greatest, std::nullopt});
    talk();
  }
  void link(std::uint32_t a, std::uint32_t b) {
    links.emplace_back(a, b);
    talk();
  }
  void talk() {
    for (std::size_t round = 0; round < 4; ++round)
      for (const auto& [a, b] : links) {
        tell(a, b);
        tell(b, a);
      }
  }
  void tell(std::uint32_t from, std::uint32_t to) {
    if (const auto x = of(from).tells(start))
      of(to).heard(from, decode_telling(encode(*x)), start);
  }
  std::vector<cluster_clock> all;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> links;
};

} // namespace

BOOST_AUTO_TEST_CASE(nodes_that_begin_together_agree_on_the_time) {
  clocks all{3};
  all.begin(3, 300);
  all.begin(2, 200);
  BOOST_TEST(!all.of(2).known()); // nobody is there
  all.link(2, 3);
  all.begin(1, 100);
  BOOST_TEST(all.of(2).at(start + 5ms) == 205);
  BOOST_TEST(all.of(3).at(start) == 200);
  BOOST_TEST(!all.of(1).known());
  all.link(3, 1); // the first one comes late
  BOOST_TEST(all.of(1).at(start) == 200);
}

BOOST_AUTO_TEST_CASE(a_node_that_others_see_decides) {
  clocks all{3};
  for (std::uint32_t i = 1; i <= 3; ++i)
    all.begin(i, 100 * i);
  all.links = {{3, 1}, {3, 2}}; // 1 and 2 do not reach each other
  all.talk();
  for (std::uint32_t i = 1; i <= 3; ++i)
    BOOST_TEST(all.of(i).at(start) == 100);
}

BOOST_AUTO_TEST_CASE(nothing_that_is_stored_lies_in_the_future) {
  clocks all{3};
  all.link(1, 2);
  all.begin(1, 100, 90);
  all.begin(2, 200, 500);
  BOOST_TEST(all.of(1).at(start) == 500);
  BOOST_TEST(all.of(2).at(start) == 500);
}

BOOST_AUTO_TEST_CASE(a_node_whose_link_is_lost_is_not_waited_for) {
  clocks all{3};
  all.begin(2, 200);
  all.begin(3, 300);
  all.of(2).heard(1, {false, 1, 100, 0}, start);
  BOOST_TEST(!all.of(2).known());
  all.of(2).lost(1);
  all.link(2, 3);
  BOOST_TEST(all.of(3).at(start) == 200);
}

BOOST_AUTO_TEST_CASE(what_nodes_say_of_the_time_is_checked) {
  BOOST_CHECK_THROW(decode_telling("x"), troupe::shard::record_error);
}

BOOST_AUTO_TEST_SUITE_END()
