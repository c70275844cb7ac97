// The nodes of a cluster, clients on each, and what may happen to them.

#include "tests/simulator/cluster/run.hpp"
#include "tests/simulator/replay_line.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <functional>
#include <iostream>

BOOST_AUTO_TEST_SUITE(cluster_test)

using namespace troupe;
using namespace troupe::simulator;

namespace {

/// Runs the given seed, or those from `first` on for some `time`. None may
/// find anything.
/// @param least  runs, however long they take.
/// @returns the sums of all runs.
cluster_result find_nothing(cluster_options how, std::uint32_t first,
                            std::chrono::duration<double> time,
                            std::uint32_t least = 1) {
  namespace framework = boost::unit_test::framework;
  const auto given = test::given_seed();
  const auto& name = framework::current_test_case().p_name.get();
  if (given)
    how.lines = 100'000;
  cluster_result sum;
  const auto runs = test::run_seeds(given.value_or(first), given ? 1 : least,
                                    given ? 0s : time, [&](std::uint32_t seed) {
                                      how.seed = seed;
                                      const auto x = simulate(how);
                                      sum += x;
                                      BOOST_REQUIRE_MESSAGE(
                                        x.violations.empty(),
                                        replay_line(seed) + '\n' + x.report);
                                    });
  std::cout << name << ": " << runs << " runs, " << sum.events << " events, "
            << sum.crashes << " crashes, " << sum.minorities
            << " nodes that stayed broken, " << sum.publications
            << " publications, " << sum.deliveries << " deliveries, "
            << sum.letters << " letters over " << sum.connections << " links, "
            << sum.replicas.committed << " entries, " << sum.replicas.leaders
            << " leaders, " << sum.replicas.compared << " states compared, "
            << sum.elapsed.count() / 1'000 << " simulated seconds\n"
            << "  " << sum.joins << " joins, " << sum.removals << " removals, "
            << sum.abandoned << " nodes and " << sum.zones_lost
            << " zones lost, " << sum.voters.removed << " voters removed, "
            << sum.drains << " drains, " << sum.finalizations
            << " finalizations, " << sum.counted["cluster.unlogged.sent"]
            << " unlogged publications, " << sum.counted["claims.early"]
            << " early claims, " << sum.counted["cluster.feed.gaps"]
            << " feed gaps, " << sum.splits << " splits with "
            << sum.kills_in_split << " kills\n";
  return sum;
}

const cluster_options with_stalls{
  .events = 1'000, .stall_every = 100, .cold_starts = true, .has_acl = true};
const cluster_options with_all_faults{.disk_faults = true, .maintenance = true};
const cluster_options with_bad_lines{
  .events = 300,
  .has_bad_lines = true,
  .roamers = 0,
  .nodes = {.hashes_topics = true, .shards = 1}};
const cluster_options with_busy_clients{
  .disk_faults = true, .maintenance = true, .is_busy = true};

const cluster_options with_impaired_nodes{
  .events = 800,
  .crashes = false,
  .loses_minorities = false,
  .impairs_nodes = true,
  .nodes = {.short_queues = true, .hashes_topics = true}};

/// Four storing nodes in three zones, two edge nodes, and two that may join.
cluster_options placed_shards(bool heals) {
  return {.disk_faults = true,
          .maintenance = true,
          .is_busy = true,
          .changes_cluster = true,
          .heals = heals,
          .nodes = {.cluster = test::cluster_shape{
                      .storing = 4,
                      .edges = 2,
                      .spare = 2,
                      .zones = {"x", "y", "z", "x", "", "", "y", "z"}}}};
}

/// One node runs the last release, until it is upgraded in the run.
cluster_options upgraded_in_the_run() {
  return {.maintenance = true,
          .is_busy = true,
          .changes_cluster = true,
          .nodes = {.version = released_version,
                    .cluster = test::cluster_shape{.storing = 4, .edges = 1}}};
}

cluster_options with_devices(cluster_options how) {
  how.has_devices = true;
  return how;
}

cluster_options with_backends(bool hashes_topics) {
  return {.events = 300,
          .loses_minorities = false,
          .maintenance = true,
          .has_backends = true,
          .roamers = 0,
          .nodes = {.hashes_topics = hashes_topics}};
}

cluster_options with_shards(cluster_options how, std::uint16_t count) {
  how.nodes.shards = count;
  return how;
}

cluster_options with_split(cluster_options how) {
  how.splits = true;
  how.events = std::min<std::size_t>(how.events, 500);
  return with_shards(how, 1);
}

/// The seed chooses the cluster, its clients and its kinds of faults, because a
/// run with few kinds gets further with each of them.
cluster_options drawn_from(std::uint32_t seed) {
  random_source random{~seed};
  draws draw{random};
  const auto layout = draw.one_of(30);
  cluster_options how;
  if (layout == 0)
    how = placed_shards(draw.chance(50));
  else if (layout == 1)
    how = upgraded_in_the_run();
  else if (layout < 6)
    how.nodes.cluster = test::cluster_shape{.edges = 1};
  how.events = how.changes_cluster ? 600 : 300;
  how.quiet_after = 300;
  how.crashes = draw.chance(50);
  how.breaks_links = draw.chance(70);
  how.loses_minorities = !how.heals || draw.chance(30);
  how.disk_faults = draw.chance(30);
  how.stall_every = draw.chance(50) ? 100 : 40;
  how.cold_starts = draw.chance(30);
  how.has_acl = draw.chance(50);
  how.maintenance = draw.chance(40);
  how.is_busy = draw.chance(50);
  how.has_devices = draw.chance(10);
  how.nodes.short_logs = draw.chance(70);
  how.impairs_nodes = draw.chance(30);
  how.nodes.short_queues = draw.chance(30);
  how.nodes.hashes_topics = draw.chance(40);
  how.has_backends = draw.chance(50);
  how.has_bad_lines = draw.chance(50);
  const auto shards = draw.one_of(10);
  if (shards < 3)
    return with_split(how);
  return with_shards(how, shards < 7 ? 1 : shards < 9 ? nodes::shards : 16);
}

cluster_result serve_backends(std::uint32_t seed) {
  auto how = with_backends(seed % 2 == 0);
  how.nodes.short_queues = seed % 4 < 2;
  return find_nothing(how, seed, 0s);
}

bool has_judged_devices(const cluster_result& all) {
  return all.judged.shadow_answers > 100 && all.judged.executions > 20
         && all.judged.presence > 0 && all.judged.receipts > 0;
}

/// Runs seeds until the sums show that the paths of interest were taken, so
/// that a change of the code, which gives each seed another run, fails no test.
void find_nothing_until(
  const cluster_options& how,
  const std::function<bool(cluster_result&)>& is_covered) {
  cluster_result sum;
  for (std::uint32_t seed = 1; seed <= 12; ++seed) {
    sum += find_nothing(how, seed, 0s);
    if (test::given_seed() || is_covered(sum))
      return;
  }
  BOOST_ERROR("twelve runs have not taken all the paths of interest");
}

} // namespace

BOOST_AUTO_TEST_CASE(a_seed_has_the_same_run_again) {
  for (const std::uint32_t seed : {1U, 2U}) {
    const cluster_options how{.seed = seed, .events = 300};
    BOOST_TEST(simulate(how).hash == simulate(how).hash, "seed " << seed);
  }
  auto how = with_all_faults;
  how.events = 1'000;
  how.seed = 3;
  BOOST_TEST(simulate(how).hash == simulate(how).hash);
}

BOOST_AUTO_TEST_CASE(clients_everywhere_without_faults) {
  find_nothing({.crashes = false,
                .breaks_links = false,
                .moves_leaders = false,
                .loses_minorities = false},
               1, 0s);
}

BOOST_AUTO_TEST_CASE(what_was_promised_is_kept) {
  find_nothing(with_stalls, 1, 0s, 2);
}

BOOST_AUTO_TEST_CASE(promises_are_kept_with_disk_faults_and_maintenance) {
  const auto all = find_nothing(with_all_faults, 1, 0s, 3);
  if (test::given_seed())
    return;
  // Else the checks had nothing to look at.
  BOOST_TEST(all.situations.replaced > 0U);
  BOOST_TEST(all.situations.foreign > 0U);
  BOOST_TEST(all.crashes > 0U);
  BOOST_TEST(all.stops > 0U);
  BOOST_TEST(all.stalls > 0U);
  BOOST_TEST(all.replicas.compared > 20U);
}

BOOST_AUTO_TEST_CASE(promises_are_kept_on_the_path_without_a_log) {
  find_nothing_until(with_busy_clients, [](cluster_result& all) {
    const auto& owed = all.judged.transient;
    return all.counted["cluster.unlogged.repeated"] > 0
           && all.counted["claims.early"] > 0 && owed[0] > 0 && owed[1] > 0
           && owed[2] > 0 && all.judged.durable > 0 && all.judged.wills > 0;
  });
}

BOOST_AUTO_TEST_CASE(order_is_kept_with_slow_readers_and_impaired_nodes) {
  find_nothing_until(with_impaired_nodes, [](cluster_result& all) {
    return all.judged.across_topics > 50 && all.judged.in_groups > 50;
  });
}

BOOST_AUTO_TEST_CASE(one_shard_keeps_the_order_of_all_topics_whatever_fails) {
  auto how = with_shards(with_impaired_nodes, 1);
  how.crashes = true;
  find_nothing_until(how, [](cluster_result& all) {
    return all.judged.across_topics > 50 && all.crashes > 0;
  });
}

BOOST_AUTO_TEST_CASE(promises_are_kept_with_sixteen_shards) {
  find_nothing(with_shards({.events = 200, .is_busy = true}, 16), 1, 0s);
}

BOOST_AUTO_TEST_CASE(promises_are_kept_through_a_split) {
  find_nothing_until(with_split(with_busy_clients), [](cluster_result& all) {
    return all.kills_in_split > 0 && all.judged.durable > 0;
  });
}

/// `hunt.py` can run this case with a range of seeds.
BOOST_AUTO_TEST_CASE(promises_are_kept_through_a_split_with_any_faults) {
  const auto seed = test::given_seed().value_or(2);
  find_nothing(with_split(drawn_from(seed)), seed, 0s);
}

BOOST_AUTO_TEST_CASE(shadows_jobs_and_presence_survive_all_faults) {
  auto how = with_devices(with_busy_clients);
  how.is_busy = false;
  find_nothing_until(how, [](cluster_result& all) {
    return has_judged_devices(all) && all.crashes > 0;
  });
  how.events = 300;
  BOOST_TEST(simulate(how).hash == simulate(how).hash);
}

/// `hunt.py` can run this case with a range of seeds.
BOOST_AUTO_TEST_CASE(a_group_serves_backends_that_come_go_and_fail) {
  if (const auto seed = test::given_seed())
    serve_backends(*seed);
  else
    for (const std::uint32_t next : {1U, 2U})
      serve_backends(next);
}

/// `hunt.py` can run this case with a range of seeds.
BOOST_AUTO_TEST_CASE(devices_on_bad_lines_get_their_commands_in_order) {
  find_nothing(with_bad_lines, 1, 0s);
}

/// `hunt.py` runs this case with a range of seeds.
BOOST_AUTO_TEST_CASE(promises_are_kept_with_any_mix_of_faults) {
  const auto seed = test::given_seed().value_or(1);
  find_nothing(drawn_from(seed), seed, 0s);
}

/// Only by name, as `./dev chaos` does.
BOOST_AUTO_TEST_CASE(chaos, *boost::unit_test::disabled()) {
  const auto seed = test::test_seed();
  std::cout << "from " << test::say_seed(seed) << " on\n";
  for (const auto& how :
       {with_stalls, with_all_faults, with_busy_clients, with_impaired_nodes,
        placed_shards(true), placed_shards(false), upgraded_in_the_run(),
        with_devices(with_busy_clients), with_devices(placed_shards(false)),
        with_devices(upgraded_in_the_run()), with_backends(false),
        with_backends(true), with_bad_lines})
    for (const auto& sharded :
         {with_shards(how, 1), with_shards(how, 16), with_split(how)})
      find_nothing(sharded, seed, test::chaos_time() / 39);
}

BOOST_AUTO_TEST_SUITE_END()

// These runs start many nodes, so they are in the tier `long`.
BOOST_AUTO_TEST_SUITE(changes_test)

using cluster_test::find_nothing_until;
using cluster_test::has_judged_devices;
using cluster_test::placed_shards;
using cluster_test::upgraded_in_the_run;
using cluster_test::with_devices;
using cluster_test::with_split;
using troupe::simulator::cluster_result;

BOOST_AUTO_TEST_CASE(a_seed_has_the_same_moves_again) {
  auto how = placed_shards(true);
  how.events = 100;
  BOOST_TEST(simulate(how).hash == simulate(how).hash);
}

BOOST_AUTO_TEST_CASE(promises_are_kept_while_nodes_come_and_go) {
  find_nothing_until(placed_shards(true), [](cluster_result& all) {
    return all.joins + all.removals > 0 && all.voters.removed > 0
           && all.counted["cluster.unlogged.returned"] > 0
           && all.judged.durable > 0 && all.replicas.compared > 20;
  });
}

BOOST_AUTO_TEST_CASE(promises_are_kept_when_a_node_never_returns) {
  find_nothing_until(placed_shards(false),
                     [](cluster_result& all) { return all.abandoned > 0; });
}

BOOST_AUTO_TEST_CASE(devices_survive_while_their_shards_move) {
  auto how = with_devices(placed_shards(true));
  how.is_busy = false;
  find_nothing_until(how, [](cluster_result& all) {
    return has_judged_devices(all) && all.voters.removed > 0;
  });
}

BOOST_AUTO_TEST_CASE(devices_and_edge_nodes_pass_a_split_and_shards_spread) {
  auto how = with_split(with_devices(placed_shards(true)));
  how.events = 800;
  find_nothing_until(how, [](cluster_result& all) {
    return has_judged_devices(all) && all.voters.removed > 0;
  });
}

BOOST_AUTO_TEST_CASE(backends_outlast_outages_and_the_loss_of_their_node) {
  const auto given = troupe::test::given_seed();
  troupe::simulator::judged_counts all;
  for (auto seed = given.value_or(3);
       all.handovers == 0 || all.idle_members == 0 || all.outages == 0
       || all.last_members == 0 || all.at_two_speeds == 0;
       ++seed) {
    all += cluster_test::serve_backends(seed).judged;
    if (given)
      return;
    BOOST_REQUIRE_MESSAGE(seed < 60, "the checks had nothing to judge");
  }
}

BOOST_AUTO_TEST_CASE(promises_are_kept_during_an_upgrade) {
  find_nothing_until(upgraded_in_the_run(), [](cluster_result& all) {
    return all.finalizations > 0 && all.counted["cluster.unlogged.sent"] > 0;
  });
}

BOOST_AUTO_TEST_SUITE_END()
