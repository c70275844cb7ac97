// Three nodes notice when a rule of a cluster is broken: each case breaks one
// in the production code, and some run has to find it within 200 s.

#include "tests/simulator/cluster/broken.hpp"
#include "tests/simulator/cluster/run.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <ctime>
#include <initializer_list>
#include <iostream>
#include <string_view>

BOOST_AUTO_TEST_SUITE(breaks_test)

using namespace troupe::simulator;
using troupe::shard::rule;
using early = nodes_shape::early;
using unsynced = nodes_shape::unsynced;

namespace {

/// Runs seeds until one finds something, which has to be one of `expected`.
/// @param first  a seed that has found it once. TROUPE_TEST_SEED overrides it,
///               for the search of a new one.
void finds(cluster_options how, std::initializer_list<const char*> expected,
           std::uint32_t first = 1) {
  // Of this process: others may be busy as well.
  const auto began = std::clock();
  const auto passed = [&] {
    return static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC;
  };
  std::size_t events = 0;
  how.seed = troupe::test::given_seed().value_or(first);
  for (; passed() < 200; ++how.seed) {
    const auto result = simulate(how);
    events += result.events;
    if (result.violations.empty())
      continue;
    const auto& found = result.violations.front();
    std::cout << "run " << how.seed << ", " << events << " events, " << passed()
              << " s: " << found << '\n';
    bool right = false;
    for (const std::string_view what : expected)
      right |= found.starts_with(what);
    BOOST_TEST(right, result.report);
    return;
  }
  BOOST_ERROR("nothing was found in " << events << " events, before seed "
                                      << how.seed);
}

void finds(rule what, std::initializer_list<const char*> expected,
           std::uint32_t first = 1, const cluster_options& how = {}) {
  if (!troupe::shard::rules_can_break) {
    std::cout << "a program without assertions has no rules to break\n";
    return;
  }
  const broken one{what};
  finds(how, expected, first);
}

} // namespace

BOOST_AUTO_TEST_CASE(a_leader_whose_own_disk_is_enough_is_noticed) {
  finds(cluster_options{.nodes = {.short_logs = false,
                                  .acts_early = early::leader}},
        {"I", "node", "replicas", "session"}, 4);
}

BOOST_AUTO_TEST_CASE(applying_before_the_commit_is_noticed) {
  finds(cluster_options{.nodes = {.short_logs = false,
                                  .acts_early = early::everybody}},
        {"I", "node", "replicas", "session"}, 2);
}

BOOST_AUTO_TEST_CASE(an_acknowledgement_before_a_majority_has_it_is_noticed) {
  finds({.disk_faults = true,
         .nodes = {.short_logs = false,
                   .acts_early = early::leader,
                   .faulty_nodes = 1}},
        {"I", "replicas"}, 14);
}

BOOST_AUTO_TEST_CASE(a_node_that_does_not_wait_for_its_own_disk_is_noticed) {
  finds({.disk_faults = true,
         .nodes = {.before_sync = unsynced::reported, .faulty_nodes = 1}},
        {"I", "node", "replicas"}, 3);
}

BOOST_AUTO_TEST_CASE(a_reply_before_the_fsync_is_noticed) {
  finds({.disk_faults = true,
         .nodes = {.before_sync = unsynced::replied, .faulty_nodes = 2}},
        {"I", "node", "replicas", "session"}, 4);
}

BOOST_AUTO_TEST_CASE(applying_before_the_fsync_is_noticed) {
  finds({.disk_faults = true,
         .nodes = {.before_sync = unsynced::applied, .faulty_nodes = 2}},
        {"node: shard"}, 3);
}

BOOST_AUTO_TEST_CASE(an_acknowledgement_of_a_write_in_flight_is_noticed) {
  finds(rule::writes_count_singly, {"I", "node", "replicas", "session"}, 1,
        {.disk_faults = true});
}

BOOST_AUTO_TEST_CASE(a_leaders_state_that_outruns_its_log_is_noticed) {
  finds(rule::states_wait_for_logs, {"node: shard"}, 1, {.disk_faults = true});
}

BOOST_AUTO_TEST_CASE(a_proposal_that_counts_twice_is_noticed) {
  finds(rule::proposals_count_once, {"I", "session"}, 8);
}

BOOST_AUTO_TEST_CASE(what_a_former_owner_says_is_noticed) {
  // A late release takes the session from its new owner, whose requests then
  // stay unanswered.
  finds(rule::epochs_end, {"I", "session", "live"}, 10);
}

BOOST_AUTO_TEST_CASE(a_state_without_a_new_log_is_noticed) {
  finds(rule::states_reset_logs, {"I", "node", "replicas"}, 25);
}

BOOST_AUTO_TEST_CASE(limits_from_the_configuration_are_noticed) {
  finds(rule::limits_are_logged, {"replicas"});
}

BOOST_AUTO_TEST_CASE(a_new_field_before_its_version_is_noticed) {
  finds(rule::fields_wait_for_their_version, {"replicas"}, 1,
        {.nodes = {.version = released_version}});
}

BOOST_AUTO_TEST_CASE(the_time_of_a_new_leaders_clock_is_noticed) {
  finds(cluster_options{.nodes = {.agree_on_time = false}},
        {"I", "session", "live"});
}

BOOST_AUTO_TEST_SUITE_END()

// Random runs must find these faults without a script, which takes several
// seeds, so they are in the long tier.
BOOST_AUTO_TEST_SUITE(promise_breaks_test)

using breaks_test::finds;
using troupe::shard::rule;

const troupe::simulator::cluster_options with_slow_nodes{
  .events = 600,
  .quiet_after = 8,
  .crashes = false,
  .breaks_links = false,
  .loses_minorities = false,
  .stall_every = 10,
  .has_acl = true,
  .roamers = 24,
  .nodes = {.short_logs = false}};

BOOST_AUTO_TEST_CASE(a_former_owner_that_moves_a_cursor_is_noticed) {
  auto how = with_slow_nodes;
  how.seed = 1;
  const auto unbroken = simulate(how);
  BOOST_TEST(unbroken.violations.empty(), unbroken.report);
  finds(rule::cursors_need_epochs, {"I1:"}, how.seed, how);
}

BOOST_AUTO_TEST_CASE(a_repaired_replica_that_forgets_its_end_is_noticed) {
  finds(rule::repairs_remember_ends, {"I", "node", "replicas", "session"}, 2,
        {.events = 600,
         .loses_minorities = false,
         .damages_disks = true,
         .nodes = {.cluster = troupe::test::cluster_shape{}}});
}

BOOST_AUTO_TEST_CASE(a_recall_from_a_slow_member_is_noticed) {
  finds(rule::recalls_need_a_cause, {"I14"}, 1,
        {.events = 100,
         .crashes = false,
         .breaks_links = false,
         .loses_minorities = false,
         .has_backends = true,
         .roamers = 0,
         .nodes = {.shards = 1}});
}

BOOST_AUTO_TEST_CASE(an_abandoned_connect_that_takes_a_session_is_noticed) {
  // The replaced session also forgets which QoS 2 messages it has received.
  finds(rule::late_claims_lose, {"I1:", "I2", "I7", "session", "protocol"}, 1,
        with_slow_nodes);
}

BOOST_AUTO_TEST_CASE(one_clock_that_outvotes_the_others_is_noticed) {
  finds(rule::time_needs_a_majority, {"session", "I7"}, 1,
        {.quiet_after = 300,
         .crashes = false,
         .breaks_links = false,
         .loses_minorities = false,
         .cold_starts = true});
}

BOOST_AUTO_TEST_CASE(a_member_that_discards_its_share_is_noticed) {
  finds(rule::refusals_return_to_group, {"I9"}, 1, with_slow_nodes);
}

BOOST_AUTO_TEST_SUITE_END()

// These runs are slower, so they are in the long tier.
BOOST_AUTO_TEST_SUITE(device_breaks_test)

using breaks_test::finds;
using troupe::shard::rule;

const troupe::simulator::cluster_options with_a_fleet{.has_devices = true};

BOOST_AUTO_TEST_CASE(a_lost_change_of_a_shadow_is_noticed) {
  finds(rule::shadow_changes_are_stored, {"D1"}, 1, with_a_fleet);
}

BOOST_AUTO_TEST_CASE(a_version_that_repeats_after_a_deletion_is_noticed) {
  finds(rule::versions_outlive_shadows, {"D2"}, 1, with_a_fleet);
}

BOOST_AUTO_TEST_CASE(an_execution_that_is_queued_twice_is_noticed) {
  finds(rule::executions_are_queued_once, {"D3"}, 3, with_a_fleet);
}

BOOST_AUTO_TEST_CASE(a_late_disconnect_that_undoes_a_connect_is_noticed) {
  finds(rule::presence_keeps_order, {"D4"}, 1, with_a_fleet);
}

BOOST_AUTO_TEST_CASE(a_device_that_stays_online_on_a_dead_node_is_noticed) {
  finds(rule::dead_nodes_have_no_devices, {"D4"}, 1, with_a_fleet);
}

BOOST_AUTO_TEST_CASE(an_answer_that_misses_a_durable_subscription_is_noticed) {
  finds(rule::holds_are_mirrored, {"I1"}, 1, with_a_fleet);
}

BOOST_AUTO_TEST_SUITE_END()
