// Three nodes, clients on each, and what may happen to them.

#include "tests/simulator/cluster/run.hpp"
#include "tests/simulator/replay_line.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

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
            << sum.elapsed.count() / 1'000 << " simulated seconds\n";
  return sum;
}

const cluster_options with_all_faults{.disk_faults = true, .maintenance = true};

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
               1, 5s);
}

BOOST_AUTO_TEST_CASE(what_was_promised_is_kept) { find_nothing({}, 1, 20s); }

BOOST_AUTO_TEST_CASE(promises_are_kept_with_disk_faults_and_maintenance) {
  const auto all = find_nothing(with_all_faults, 1, 10s, 3);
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

/// Only by name, as `./dev chaos` does.
BOOST_AUTO_TEST_CASE(chaos, *boost::unit_test::disabled()) {
  const auto seed = test::test_seed();
  std::cout << "from " << test::say_seed(seed) << " on\n";
  find_nothing({}, seed, test::chaos_time() / 2);
  find_nothing(with_all_faults, seed, test::chaos_time() / 2);
}

BOOST_AUTO_TEST_SUITE_END()
