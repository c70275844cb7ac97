// The order in which a shard's leader changes its members.
#include "cluster/members/membership_planner.hpp"

#include <boost/test/unit_test.hpp>

#include <string>

BOOST_AUTO_TEST_SUITE(membership_planner_test)

using troupe::cluster::members::member_limits;
using troupe::cluster::members::membership_planner;
using troupe::shard::log_members;
using troupe::shard::member_change;
using troupe::shard::node_id;

namespace {

constexpr node_id a{1};
constexpr node_id b{2};
constexpr node_id c{3};
constexpr node_id d{4};

std::string name_of(node_id node) {
  return std::to_string(static_cast<std::uint64_t>(node));
}

/// Carries out the steps of twenty ticks, or up to a transfer, and lists them.
/// Promotions of `lagging` are refused.
std::string follow(membership_planner& planner, log_members current,
                   const std::vector<node_id>& wanted,
                   node_id lagging = node_id::none,
                   const member_limits& limits = {}) {
  std::string steps;
  for (int i = 0; i < 20; ++i) {
    const auto step = planner.next(current, wanted, limits);
    if (const auto* transfer =
          std::get_if<membership_planner::transfer_leadership>(&step))
      return steps + "transfer " + name_of(transfer->to);
    const auto* change = std::get_if<member_change>(&step);
    if (change == nullptr)
      continue;
    const bool promotes = change->kind == member_change::what::promote;
    if (promotes && change->node == lagging)
      continue;
    change_members(current, *change);
    steps += promotes                                      ? "promote "
             : change->kind == member_change::what::remove ? "remove "
                                                           : "add ";
    steps += name_of(change->node) + ';';
  }
  return steps;
}

} // namespace

BOOST_AUTO_TEST_CASE(nothing_changes_if_the_members_are_right_or_unknown) {
  membership_planner planner{a};
  BOOST_TEST(follow(planner, {{a, b, c}, {}}, {a, b, c}) == "");
  BOOST_TEST(follow(planner, {{a, b, c}, {}}, {}) == "");
}

BOOST_AUTO_TEST_CASE(a_lagging_learner_does_not_block_another_new_node) {
  membership_planner planner{a};
  BOOST_TEST(follow(planner, {{a}, {}}, {a, b, c}, b)
             == "add 2;add 3;promote 3;");
}

BOOST_AUTO_TEST_CASE(unwanted_learners_are_removed_before_voters) {
  membership_planner planner{a};
  BOOST_TEST(follow(planner, {{a, b}, {c}}, {a}) == "remove 3;remove 2;");
  BOOST_TEST(!planner.is_removing());
}

BOOST_AUTO_TEST_CASE(a_member_that_lost_its_disk_joins_again_as_a_learner) {
  membership_planner planner{a};
  planner.replace(c);
  BOOST_TEST(follow(planner, {{a, b, c}, {}}, {a, b, c})
             == "remove 3;add 3;promote 3;");
}

BOOST_AUTO_TEST_CASE(a_former_leader_forgets_a_pending_replacement) {
  membership_planner planner{a};
  planner.replace(c);
  planner.reset();
  BOOST_TEST(follow(planner, {{a, b, c}, {}}, {a, b, c}) == "");
}

BOOST_AUTO_TEST_CASE(a_leaving_leader_tries_each_other_voter_as_successor) {
  membership_planner planner{a};
  BOOST_TEST(follow(planner, {{a, b, c}, {}}, {b, c}) == "transfer 2");
  BOOST_TEST(follow(planner, {{a, b, c}, {}}, {b, c}) == "transfer 3");
}

BOOST_AUTO_TEST_CASE(a_move_removes_a_voter_only_when_its_successor_votes) {
  membership_planner planner{a};
  const log_members before{{a, b, c}, {}};
  member_limits limits{.voters_min = 3, .arriving = d};
  BOOST_TEST(follow(planner, before, {a, b, d}, d, limits) == "add 4;");
  BOOST_TEST(follow(planner, before, {a, b, d}, node_id::none, limits)
             == "add 4;promote 4;remove 3;");
  BOOST_TEST(follow(planner, before, {b, c, d}, node_id::none, limits)
               .starts_with("add 4;promote 4;transfer"));
  limits.may_promote_arriving = false;
  BOOST_TEST(follow(planner, before, {a, b, d}, node_id::none, limits)
             == "add 4;");
}

BOOST_AUTO_TEST_CASE(a_running_voter_stays_while_its_successor_is_silent) {
  membership_planner planner{a};
  const log_members promoted{{a, b, c, d}, {}};
  const member_limits limits{.voters_min = 3, .arriving = d, .silent = {d}};
  BOOST_TEST(follow(planner, promoted, {a, b, d}, node_id::none, limits) == "");
  BOOST_TEST(follow(planner, promoted, {a, b, c}, node_id::none, limits)
             == "remove 4;");
}

BOOST_AUTO_TEST_CASE(a_distant_voter_succeeds_only_if_no_other_is_heard) {
  const auto successor = [](const member_limits& limits) {
    membership_planner planner{a};
    return follow(planner, {{a, b, c, d}, {}}, {b, c, d}, node_id::none,
                  limits);
  };
  BOOST_TEST(successor({.distant = {b}}) == "transfer 3");
  BOOST_TEST(successor({.silent = {c}, .distant = {b}}) == "transfer 4");
  BOOST_TEST(successor({.distant = {b, c, d}}) == "transfer 2");
}

BOOST_AUTO_TEST_SUITE_END()
