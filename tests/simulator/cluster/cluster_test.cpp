// Three nodes, clients on each, and what may happen to them.

#include "tests/simulator/cluster/run.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <iostream>

using namespace troupe;
using namespace troupe::simulator;

namespace {

/// Runs the given seed, or those from `first` on for some `time`. None may
/// find anything.
void find_nothing(cluster_options how, std::uint32_t first,
                  std::chrono::duration<double> time) {
  namespace framework = boost::unit_test::framework;
  const auto given = test::given_seed();
  const auto& name = framework::current_test_case().p_name.get();
  if (given)
    how.lines = 100'000;
  cluster_result sum;
  const auto runs = test::run_seeds(
    given.value_or(first), 1, given ? 0s : time, [&](std::uint32_t seed) {
      how.seed = seed;
      const auto x = simulate(how);
      sum += x;
      BOOST_REQUIRE_MESSAGE(x.violations.empty(),
                            test::say_seed(seed)
                              << ' ' << framework::master_test_suite().argv[0]
                              << " --run_test=" << name << '\n'
                              << x.report);
    });
  std::cout << name << ": " << runs << " runs, " << sum.events << " events, "
            << sum.crashes << " crashes, " << sum.minorities
            << " nodes that stayed broken, " << sum.publications
            << " publications, " << sum.deliveries << " deliveries, "
            << sum.letters << " letters over " << sum.connections << " links, "
            << sum.replicas.committed << " entries, " << sum.replicas.leaders
            << " leaders, " << sum.replicas.compared << " states compared, "
            << sum.elapsed.count() / 1'000 << " simulated seconds\n";
}

} // namespace

BOOST_AUTO_TEST_CASE(a_seed_has_the_same_run_again) {
  for (const std::uint32_t seed : {1U, 2U}) {
    const cluster_options how{.seed = seed, .events = 300};
    BOOST_TEST(simulate(how).hash == simulate(how).hash, "seed " << seed);
  }
}

BOOST_AUTO_TEST_CASE(clients_everywhere_without_faults) {
  find_nothing({.crashes = false,
                .breaks_links = false,
                .moves_leaders = false,
                .loses_minorities = false},
               1, 5s);
}

BOOST_AUTO_TEST_CASE(what_was_promised_is_kept) { find_nothing({}, 1, 20s); }

/// A leader logs a release twice, and applies the first.
BOOST_AUTO_TEST_CASE(a_repeated_entry_is_reported_as_it_was_logged) {
  find_nothing({}, 8, 0s);
}

/// Only by name, as `./dev chaos` does.
BOOST_AUTO_TEST_CASE(chaos, *boost::unit_test::disabled()) {
  const auto seed = test::test_seed();
  std::cout << "from " << test::say_seed(seed) << " on\n";
  find_nothing({}, seed, test::chaos_time());
}
