// The leader's budget of open claims, and the gate before a node's share.

#include "actors/claims/claim_budget.hpp"
#include "actors/claims/claim_gate.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(claim_budget_test)

using namespace std::chrono_literals;
using namespace troupe;

namespace {

struct budget_of_leader {
  budget_of_leader() { pass(0s); }

  /// Each of the nodes logs an entry with its whole share.
  void storm(std::initializer_list<std::uint32_t> nodes) {
    for (const auto node : nodes)
      log(node, budget.share_of(node));
  }
  void log(std::uint32_t node, std::size_t claims) {
    ++index;
    for (std::size_t i = 0; i < claims; ++i)
      budget.note_claim(node, index, now);
  }
  void pass(std::chrono::milliseconds time) {
    now += time;
    budget.review(1, base, now);
  }

  actors::claim_budget budget;
  shard::time_point now{1h};
  shard::log_index index = 0;
  std::chrono::milliseconds base{1};
};

shard::claim_command gated_claim(const char* id, shard::time_point arrival,
                                 shard::time_point fresh_until) {
  shard::claim_command claim;
  claim.client_id = id;
  claim.arrival.at = arrival;
  claim.fresh_until = fresh_until;
  return claim;
}

} // namespace

BOOST_FIXTURE_TEST_CASE(busy_nodes_divide_the_budget_and_a_dead_one_loses_it,
                        budget_of_leader) {
  storm({1});
  const auto whole = budget.share_of(1);
  BOOST_TEST((whole >= 100 && whole <= 500));
  storm({1, 2, 3});
  for (const std::uint32_t node : {1, 2, 3})
    BOOST_TEST(budget.share_of(node) == whole / 3);
  for (int i = 0; i < 10; ++i) {
    storm({1, 2});
    pass(100ms);
  }
  BOOST_TEST(budget.share_of(1) == whole / 2);
}

BOOST_FIXTURE_TEST_CASE(a_trickle_takes_no_share_and_no_node_gets_none,
                        budget_of_leader) {
  storm({1});
  const auto whole = budget.share_of(1);
  for (int i = 0; i < 1'000; ++i)
    log(2, 2);
  BOOST_TEST(budget.share_of(1) == whole);
  for (std::uint32_t node = 2; node < 1'000; ++node)
    storm({node});
  BOOST_TEST(budget.share_of(1) >= 8);
}

BOOST_FIXTURE_TEST_CASE(a_slow_disk_raises_the_budget_and_a_storm_does_not,
                        budget_of_leader) {
  storm({1});
  const auto whole = budget.share_of(1);
  base = 10ms;
  for (int i = 0; i < 600; ++i) {
    storm({1});
    pass(100ms);
  }
  BOOST_TEST(budget.share_of(1) == whole);
  pass(1min);
  storm({1});
  BOOST_TEST(budget.share_of(1) > whole);
}

BOOST_FIXTURE_TEST_CASE(a_storm_in_the_replayed_log_does_not_hide_a_slow_disk,
                        budget_of_leader) {
  storm({1});
  const auto whole = budget.share_of(1);
  budget = {};
  storm({1});
  base = 10ms;
  pass(100ms);
  BOOST_TEST(budget.share_of(1) > whole);
}

BOOST_AUTO_TEST_CASE(a_claim_that_is_made_again_keeps_its_place) {
  const shard::time_point start{1h};
  actors::claim_gate gate;
  gate.add(gated_claim("first", start, start + 500ms), start);
  gate.add(gated_claim("later", start + 1s, start + 2s), start + 1s);
  const auto stale = gate.take(start + 1s);
  BOOST_TEST((stale.claim.client_id == "first" && stale.is_late));
  gate.add(gated_claim("first", start, start + 5s), start + 1s);
  const auto again = gate.take(start + 1s);
  BOOST_TEST((again.claim.client_id == "first" && !again.is_late));
}

BOOST_AUTO_TEST_CASE(the_shard_decides_on_a_claim_that_never_was_fresh) {
  const shard::time_point start{1h};
  actors::claim_gate gate;
  gate.add(gated_claim("closed", start, start - 1s), start);
  BOOST_TEST(!gate.take(start + 1s).is_late);
}

BOOST_AUTO_TEST_SUITE_END()
