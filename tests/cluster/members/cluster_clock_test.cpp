// How nodes that start agree on the cluster's time.
#include "cluster/members/cluster_clock.hpp"
#include "shard/record_error.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <utility>

BOOST_AUTO_TEST_SUITE(cluster_clock_test)

using namespace std::chrono_literals;
using namespace troupe::cluster::members;

namespace {

constexpr cluster_clock::time_point start{1h};
constexpr std::int64_t hour = 3'600'000;
constexpr std::int64_t right = 1'000 * hour;
constexpr std::int64_t stored = right - hour;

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

/// Returns 0 if there is no majority.
std::int64_t time_of(const std::vector<std::int64_t>& walls, std::size_t voters,
                     std::chrono::milliseconds jump_max = 24h) {
  std::vector<troupe::shard::clock_at_start> present;
  present.reserve(walls.size());
  for (const auto wall : walls) // only the first node ran to the end
    present.push_back({wall, present.empty() ? stored : hour, jump_max});
  return majority_time(present, voters).value_or(0);
}

} // namespace

BOOST_AUTO_TEST_CASE(one_wrong_clock_is_outvoted_in_any_order_of_starts) {
  for (const auto error : {8 * hour, -8 * hour, 9'000 * hour})
    for (std::uint32_t wrong = 1; wrong <= 3; ++wrong) {
      std::array<std::uint32_t, 3> order{1, 2, 3};
      do {
        clocks all{3};
        all.links = {{1, 2}, {1, 3}, {2, 3}};
        for (const auto node : order)
          all.begin(node, right + (node == wrong ? error : 0), stored);
        for (const auto node : order)
          BOOST_TEST(all.of(node).at(start + 5ms) == right + 5);
      } while (std::next_permutation(order.begin(), order.end()));
    }
}

BOOST_AUTO_TEST_CASE(two_nodes_that_disagree_wait_until_a_clock_is_set) {
  clocks all{3};
  all.link(1, 2);
  all.begin(1, right + 8 * hour, stored);
  BOOST_TEST(all.of(1).disagreement().empty());
  all.begin(2, right, stored);
  BOOST_TEST((!all.of(1).known() && !all.of(2).known()));
  BOOST_TEST(all.of(2).disagreement().at(1) == 8 * hour);
  all.begin(1, right + 100, stored);
  BOOST_TEST(all.of(2).at(start) == right);
  BOOST_TEST(all.of(2).disagreement().empty());
}

BOOST_AUTO_TEST_CASE(a_wrong_node_between_two_right_ones_takes_their_time) {
  clocks all{3};
  all.links = {{1, 2}, {1, 3}};
  for (std::uint32_t node = 1; node <= 3; ++node)
    all.begin(node, node == 1 ? right + hour : right);
  for (std::uint32_t node = 1; node <= 3; ++node)
    BOOST_TEST(all.of(node).at(start) == right);
}

BOOST_AUTO_TEST_CASE(the_majority_is_one_of_all_storing_nodes) {
  constexpr auto ahead = right + hour;
  BOOST_TEST(time_of({right}, 1) == right);
  BOOST_TEST(time_of({right}, 2) == 0);
  BOOST_TEST(time_of({ahead, ahead, right, right}, 5) == 0);
  BOOST_TEST(time_of({ahead, ahead, right, right, right}, 5) == right);
  BOOST_TEST(time_of({ahead, ahead, right, right}, 3) == 0); // one has joined
  BOOST_TEST(time_of({right, ahead, ahead + hour}, 3) == 0);
}

BOOST_AUTO_TEST_CASE(clocks_may_differ_more_when_all_nodes_are_present) {
  BOOST_TEST(time_of({right + 5'000, right}, 3) == right);
  BOOST_TEST(time_of({right + 40'000, right}, 3) == 0);
  BOOST_TEST(time_of({right + 40'000, right, right - 40'000}, 3) == right);
}

BOOST_AUTO_TEST_CASE(downtime_counts_from_the_latest_stored_time_to_its_limit) {
  BOOST_TEST(time_of({2 * hour, 5 * hour}, 3) == stored);
  BOOST_TEST(time_of({2 * right, 2 * right}, 3) == stored + 24 * hour);
  BOOST_TEST(time_of({right + 8 * hour, right}, 3, 0s) == stored);
}

BOOST_AUTO_TEST_CASE(a_clock_that_was_heard_before_the_start_counts) {
  cluster_clock clock{2, 3};
  clock.heard(1, {false, right + 8 * hour, stored}, start);
  clock.heard(3, {false, right, stored}, start);
  auto without_third = clock;
  without_third.lost(3);
  without_third.begin(start, {right, stored, 24h});
  BOOST_TEST(!without_third.known());
  clock.begin(start + 1h, {right + hour, stored, 24h}); // it tells only once
  BOOST_TEST(clock.at(start + 1h) == right + hour);
}

BOOST_AUTO_TEST_CASE(what_nodes_say_of_the_time_is_checked) {
  BOOST_CHECK_THROW(decode_telling("x"), troupe::shard::record_error);
}

BOOST_AUTO_TEST_SUITE_END()
