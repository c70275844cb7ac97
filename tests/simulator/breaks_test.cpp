// The simulator notices when a rule is broken: each case breaks one in the
// production code, and some run has to find it.

#include "shard/state/rows.hpp"
#include "tests/simulator/cluster/broken.hpp"
#include "tests/simulator/seeds.hpp"

#include <iostream>
#include <set>
#include <string>

BOOST_AUTO_TEST_SUITE(breaks_test)

using namespace troupe::simulator;
using troupe::shard::row_family;
using troupe::shard::rule;

namespace {

machine_shape losing(row_family what) {
  machine_shape shape;
  shape.broken.loses_family = static_cast<std::uint8_t>(what);
  return shape;
}

void finds_broken(rule what, const run_options& how,
                  std::initializer_list<const char*> expected) {
  if (!troupe::shard::rules_can_break)
    return;
  const broken one{what};
  finds(how, expected);
}

} // namespace

BOOST_AUTO_TEST_CASE(an_acknowledgement_before_the_commit_is_noticed) {
  machine_shape shape;
  shape.broken.tells_before_it_writes = true;
  finds(shape, {"I", "node", "session"});
}

BOOST_AUTO_TEST_CASE(a_write_without_sync_is_noticed) {
  machine_shape shape;
  shape.sync = false;
  finds(shape, {"I", "node", "session"});
}

BOOST_AUTO_TEST_CASE(a_log_trimmed_before_the_state_has_synced_is_noticed) {
  machine_shape shape;
  shape.broken.tells_before_it_syncs = true;
  finds(shape, {"I", "node"});
}

BOOST_AUTO_TEST_CASE(rows_without_their_applied_index_are_noticed) {
  finds(losing(row_family::applied), {"I", "node"});
}

BOOST_AUTO_TEST_CASE(a_forgotten_duplicate_filter_is_noticed) {
  // I7: a Will that comes twice, as QoS 2 that comes twice is an I2.
  finds(losing(row_family::inbound), {"I2", "I7", "I9"});
}

BOOST_AUTO_TEST_CASE(a_packet_identifier_used_again_is_noticed) {
  machine_shape shape;
  shape.reuses_identifiers = true;
  finds(shape, {"I4"});
}

BOOST_AUTO_TEST_CASE(a_backlog_that_a_split_leaves_behind_is_noticed) {
  finds_broken(rule::splits_keep_backlogs,
               {.events = 800,
                .machine = {.shards = 1},
                .splits = true,
                .has_bad_lines = true},
               {"I1:"});
}

BOOST_AUTO_TEST_CASE(a_topic_that_moves_before_it_has_drained_is_noticed) {
  finds_broken(rule::slots_drain_first,
               {.machine = {.hashes_topics = true}, .has_backends = true},
               {"I14"});
}

/// A door's own session gets two topics in the wrong order.
BOOST_AUTO_TEST_CASE(a_witness_that_overtakes_a_command_is_noticed) {
  finds_broken(rule::witnesses_keep_order,
               {.events = 600,
                .machine = {.shards = 1, .hashes_topics = true},
                .has_bad_lines = true},
               {"I13"});
}

BOOST_AUTO_TEST_SUITE_END()
