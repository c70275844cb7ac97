// The logic of sites: records, learners, the steps of a switchover, refusals.

#include "cluster/members/membership_planner.hpp"
#include "cluster/members/recovery_point.hpp"
#include "cluster/members/reports.hpp"
#include "cluster/members/site_policy.hpp"
#include "cluster/members/site_status.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <string>

BOOST_AUTO_TEST_SUITE(site_policy_test)

using namespace std::chrono_literals;

namespace {

namespace members = troupe::cluster::members;
using link_id = troupe::cluster::links::node_id;
using members::switch_phase;
using troupe::shard::member_change;
using troupe::shard::node_id;

std::vector<node_id> ids(std::initializer_list<std::uint64_t> numbers) {
  std::vector<node_id> all;
  all.reserve(numbers.size());
  for (const auto number : numbers)
    all.push_back(node_id{number});
  return all;
}

members::known_node sited(std::uint64_t number, const std::string& site) {
  const auto name = "n" + std::to_string(number);
  return {link_id{number}, name, name + ":7000", site};
}

/// Nodes 1 to 4 are in the east, and nodes 5 to 8 in the west.
members::node_list two_cities() {
  std::vector<members::known_node> all;
  for (std::uint64_t number = 1; number <= 8; ++number)
    all.push_back(sited(number, number <= 4 ? "east" : "west"));
  return members::node_list{all};
}

members::site_record east_in(switch_phase phase) {
  return {"east", phase, phase == switch_phase::none ? "" : "west"};
}

members::site_layout layout_in(switch_phase phase) {
  return members::site_layout::of(east_in(phase), two_cities());
}

std::string planned(const std::string& lines, switch_phase phase,
                    const members::site_conditions& conditions = {}) {
  const std::string head = "replicas 3\n";
  return members::plan_sites(members::placement::parse(head + lines).value(),
                             layout_in(phase), conditions)
    .text()
    .substr(head.size());
}

std::string advanced(const std::string& lines, switch_phase phase,
                     const members::site_conditions& conditions = {}) {
  return members::advance_switch(
           members::placement::parse("replicas 3\n" + lines).value(),
           layout_in(phase), conditions)
    .text();
}

/// The steps with which node 1 and its successors give a shard to nodes 5 to 7.
std::string switch_steps(const std::vector<node_id>& silent) {
  troupe::shard::log_members group{ids({1, 2, 3}), ids({5, 6, 7})};
  members::member_limits limits;
  limits.voters_min = 3;
  limits.silent = silent;
  limits.learners = ids({1, 2});
  limits.is_switching = true;
  members::membership_planner planner{node_id{1}};
  std::string steps;
  for (int tick = 0; tick < 40; ++tick) {
    const auto step = planner.next(group, ids({5, 6, 7}), limits);
    if (const auto* transfer =
          std::get_if<members::membership_planner::transfer_leadership>(
            &step)) {
      planner = members::membership_planner{transfer->to};
      steps += "transfer ";
    } else if (const auto* change = std::get_if<member_change>(&step)) {
      change_members(group, *change);
      steps += change->kind == member_change::what::promote  ? "promote "
               : change->kind == member_change::what::demote ? "demote "
                                                             : "remove ";
    }
  }
  return steps;
}

/// What node 1 sees while nodes 5 to 7 learn its only shard, a second behind.
members::cluster_view current_standby() {
  members::cluster_view view;
  view.here = link_id{1};
  view.sites = east_in(switch_phase::none);
  const auto list = two_cities();
  for (const auto& entry : list.all()) {
    auto& node = view.nodes.emplace_back();
    node.number = entry.who.number;
    node.name = entry.who.name;
    node.site = entry.who.site;
    node.up = true;
    node.is_standby = view.sites.is_standby(node.site);
    if (node.is_standby)
      node.says.recovery_lag = 1s;
  }
  auto& group = view.shards.emplace_back();
  group.placed = {link_id{1}, link_id{2}, link_id{3}};
  group.learners = {link_id{5}, link_id{6}, link_id{7}};
  return view;
}

void check_refused(const members::cluster_view& view, const std::string& target,
                   const std::string& reason) {
  const auto begun =
    members::begin_switch(members::describe_sites(view), target, 30s);
  BOOST_REQUIRE(!begun);
  BOOST_TEST(begun.error().message.find(reason) != std::string::npos,
             begun.error().message);
}

} // namespace

BOOST_AUTO_TEST_CASE(the_record_is_read_as_written_and_otherwise_refused) {
  for (const auto phase : {switch_phase::none, switch_phase::preparing,
                           switch_phase::moving, switch_phase::returning})
    BOOST_CHECK(members::site_record::parse(east_in(phase).text())
                == east_in(phase));
  for (const auto* text :
       {"", "active\n", "active a", "passive a\n", "active a\nmoving\n",
        "active a\nmoving a\n", "active a\nnone b\n", "active a\nflying b\n",
        "active a/b\n"})
    BOOST_TEST(!members::site_record::parse(text).has_value(), text);
}

BOOST_AUTO_TEST_CASE(the_member_list_has_at_most_two_sites) {
  auto list = two_cities();
  BOOST_CHECK(members::node_list{list.text()}.all() == list.all());
  BOOST_CHECK_THROW(list.join(sited(9, "north")), members::list_refusal);
  BOOST_CHECK_THROW(list.join(sited(9, "we st")), members::list_refusal);
  list.join(sited(9, "west"));
  members::node_list plain{std::vector<members::known_node>(1, sited(1, ""))};
  BOOST_TEST(plain.text() == "member 1 n1 n1:7000\n");
  BOOST_CHECK_THROW(plain.join(sited(2, "west")), members::list_refusal);
}

BOOST_AUTO_TEST_CASE(a_removal_needs_a_majority_of_the_active_site_alone) {
  auto list = two_cities();
  const auto sites = east_in(switch_phase::none);
  BOOST_CHECK_THROW(
    list.leave("n4", {link_id{1}, link_id{5}, link_id{6}, link_id{7}}, sites),
    members::list_refusal);
  list.leave("n4", {link_id{1}, link_id{2}}, sites);
  BOOST_TEST(list.members().size() == 7U);
}

BOOST_AUTO_TEST_CASE(the_first_standby_nodes_learn_every_shard) {
  BOOST_TEST(planned("1 2 3\n2 3 4\n", switch_phase::none)
             == "1 2 3 ~5 ~6 ~7\n2 3 4 ~5 ~6 ~7\n");
  BOOST_TEST(
    planned("1 2 3 ~5 ~6 ~7\n", switch_phase::none, {.standby_replicas = 2})
    == "1 2 3 -7 ~5 ~6\n");
  // An abandoned move would give the retiring learner a vote.
  BOOST_TEST(
    planned("1 2 +3 ~5 ~6 ~7\n", switch_phase::none, {.standby_replicas = 2})
    == "1 2 +3 ~5 ~6 ~7\n");
}

BOOST_AUTO_TEST_CASE(a_learner_keeps_its_place_and_gets_the_vote) {
  const std::string shard = "1 2 3 ~6 ~7 ~8\n";
  BOOST_TEST(planned(shard, switch_phase::none) == shard);
  BOOST_TEST(planned(shard, switch_phase::preparing) == shard);
  BOOST_TEST(planned(shard, switch_phase::moving)
             == "6 7 8 ~1 ~2 ~3 switching\n");
}

BOOST_AUTO_TEST_CASE(a_spare_replaces_a_dead_learner_but_no_cut_off_one) {
  const std::string shard = "1 2 3 ~5 ~6 ~7\n";
  const auto current =
    members::placement::parse("replicas 3\n" + shard).value();
  members::learner_losses losses;
  const auto planned_at = [&](std::chrono::minutes time,
                              const std::vector<node_id>& away) {
    std::vector<members::node_condition> nodes;
    for (const auto node : ids({1, 2, 3, 5, 6, 7, 8})) {
      auto& one = nodes.emplace_back();
      one.node = node;
      one.is_up = std::count(away.begin(), away.end(), node) == 0;
      one.away_for = one.is_up ? 0min : time;
    }
    members::site_conditions conditions;
    conditions.lost =
      losses.look(current, layout_in(switch_phase::none), nodes, 15min,
                  members::learner_losses::time_point{time});
    return planned(shard, switch_phase::none, conditions);
  };
  BOOST_TEST(planned_at(0min, {}) == shard);
  BOOST_TEST(planned_at(60min, ids({5, 6, 7, 8})) == shard);
  BOOST_TEST(planned_at(61min, ids({5, 6, 7})) == shard);
  BOOST_TEST(planned_at(75min, ids({6})) == shard);
  BOOST_TEST(planned_at(76min, ids({6, 8})) == shard);
  BOOST_TEST(planned_at(77min, ids({6})) == "1 2 3 -6 ~5 ~7 ~8\n");
}

BOOST_AUTO_TEST_CASE(votes_move_when_both_sites_have_caught_up) {
  const std::string shard = "2 3 4 ~1 ~5 ~6 ~7\n";
  BOOST_TEST(planned("2 3 4 ~5 ~6 ~7\n", switch_phase::preparing) == shard);
  members::site_conditions conditions;
  for (const auto node : ids({2, 3, 5, 6, 7}))
    conditions.prepared.insert(node);
  const auto next = [&] {
    return advanced(shard, switch_phase::preparing, conditions);
  };
  BOOST_TEST(next() == "active east\npreparing west\n");
  conditions.away = {node_id{1}};
  BOOST_TEST(next() == "active east\nmoving west\n");
  conditions.away = {node_id{1}, node_id{7}};
  BOOST_TEST(next() == "active east\npreparing west\n");
}

BOOST_AUTO_TEST_CASE(shard_0_moves_last_and_then_the_site_is_active) {
  const std::string waiting = "2 3 4 ~1 ~5 ~6 ~7\n";
  const std::string switching = "5 6 7 -4 ~1 ~2 ~3 switching\n";
  const std::string moved = "5 6 7 ~1 ~2 ~3\n";
  const auto phase = switch_phase::moving;
  BOOST_TEST(planned(waiting + waiting, phase) == waiting + switching);
  BOOST_TEST(planned(waiting + switching, phase) == waiting + switching);
  BOOST_TEST(planned(waiting + moved, phase) == switching + moved);
  BOOST_TEST(advanced(switching + moved, phase) == east_in(phase).text());
  BOOST_TEST(advanced(moved + moved, phase) == "active west\n");
}

BOOST_AUTO_TEST_CASE(a_switchover_turns_back_when_its_target_has_shrunk) {
  auto layout = layout_in(switch_phase::moving);
  layout.standby.resize(2);
  const auto next = members::plan_sites(
    members::placement::parse("replicas 3\n5 6 7 ~1 ~2 ~3 switching\n").value(),
    layout, {});
  BOOST_TEST(next.text() == "replicas 3\n1 2 3 -7 ~5 ~6 switching\n");
  BOOST_CHECK(members::advance_switch(next, layout, {})
              == east_in(switch_phase::returning));
}

BOOST_AUTO_TEST_CASE(a_cancelled_switchover_returns_to_running_nodes) {
  const std::string switching = "5 6 7 -4 ~1 ~2 ~3 switching\n";
  const auto phase = switch_phase::returning;
  members::site_conditions conditions;
  conditions.away = {node_id{2}};
  BOOST_TEST(planned(switching, phase, conditions)
             == "1 3 4 -2 ~5 ~6 ~7 switching\n");
  BOOST_TEST(advanced(switching, phase) == east_in(phase).text());
  BOOST_TEST(advanced("1 3 4 ~5 ~6 ~7\n", phase) == "active east\n");
  // The proposal of a former leader of shard 0 may commit after the end.
  BOOST_TEST(planned(switching, switch_phase::none)
             == "1 2 3 -4 ~5 ~6 ~7 switching\n");
}

BOOST_AUTO_TEST_CASE(a_shard_changes_its_voters_in_turn_and_its_leader_midway) {
  BOOST_TEST(switch_steps({})
             == "promote demote promote transfer demote promote remove ");
}

BOOST_AUTO_TEST_CASE(no_vote_goes_to_a_site_that_is_cut_off) {
  BOOST_TEST(switch_steps(ids({5, 6, 7})) == "");
}

BOOST_AUTO_TEST_CASE(a_switchover_is_refused_with_the_reason) {
  auto view = current_standby();
  const auto begun =
    members::begin_switch(members::describe_sites(view), "west", 30s);
  BOOST_REQUIRE(static_cast<bool>(begun));
  BOOST_CHECK(*begun == east_in(switch_phase::preparing));
  check_refused(view, "east", "already active");
  check_refused(view, "north", "there is no site north");
  view.nodes[4].says.recovery_lag = 31s;
  check_refused(view, "west", "node n5 lags by 31 s");
  view.nodes[5].up = false;
  check_refused(view, "west", "node n6 is away");
  view.nodes[6].says.recovery_lag.reset();
  check_refused(view, "west", "node n7 has not caught up");
  view.shards[0].learners.pop_back();
  check_refused(view, "west", "but it has 2");
  view.nodes[1].site.clear();
  check_refused(view, "west", "node n2 has no site");
  view.sites = *begun;
  check_refused(view, "west", "already in progress");
  view.sites = {};
  check_refused(view, "west", "has no sites");
  BOOST_CHECK(!members::cancel_switch(east_in(switch_phase::none)));
}

BOOST_AUTO_TEST_CASE(the_lag_of_a_silent_site_keeps_growing) {
  auto view = current_standby();
  for (auto& node : view.nodes) {
    const auto bytes = members::encode(node.says);
    node.says = members::decode_report(
      {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()});
    node.silent = node.name == "n8" ? 0s : 60s; // Node 8 is no learner.
  }
  BOOST_CHECK(!view.nodes[0].says.recovery_lag);
  BOOST_CHECK(members::describe_sites(view).sites.at(1).lag == 61s);
}

BOOST_AUTO_TEST_CASE(no_leader_is_chosen_with_regard_to_standby_nodes) {
  auto view = current_standby();
  view.nodes[0].says.hears = {link_id{2}, link_id{5}};
  const auto active = members::without_standby_nodes(view);
  BOOST_TEST(active.nodes.size() == 4U);
  BOOST_TEST(active.nodes.at(0).says.hears.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_recovery_point_waits_for_the_entries_of_its_time) {
  const members::recovery_point::time_point start{1h};
  members::recovery_point point;
  BOOST_TEST(point.asks(start));
  BOOST_TEST(!point.asks(start + 100ms));
  point.answered(start, 10);
  point.answered(start + 1s, 20);
  point.applied(9);
  BOOST_CHECK(!point.value());
  point.applied(19);
  BOOST_CHECK(point.value() == start);
  point.answered(start + 500ms, 20); // a late answer
  point.applied(20);
  BOOST_CHECK(point.value() == start + 1s);
}

BOOST_AUTO_TEST_SUITE_END()
