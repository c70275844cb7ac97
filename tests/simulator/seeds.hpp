#pragma once
// Runs of the simulator in tests: many seeds, or the one that is given.

#include "tests/simulator/replay_line.hpp"
#include "tests/simulator/simulation.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <array>
#include <cstdint>
#include <initializer_list>
#include <iostream>
#include <string_view>

namespace troupe::simulator {

/// The seeds take turns with one shard, four, sixteen and a split.
inline run_options options_of(std::uint32_t seed, std::size_t lines = 150) {
  constexpr std::array<std::uint16_t, 7> shards{1, 1, 4, 1, 16, 1, 1};
  const auto place = seed % shards.size();
  const bool splits = place % 2 == 1;
  return {.seed = seed,
          .events = splits ? 800U : 2'000U,
          .lines = lines,
          .machine = {.shards = shards.at(place)},
          .splits = splits,
          .has_bad_lines = seed % 4 != 0};
}

inline void has_no_violation(const run_options& how) {
  const auto result = simulate(how);
  BOOST_REQUIRE_MESSAGE(result.violations.empty(),
                        replay_line(how.seed) + '\n' + result.report);
}

/// Runs seeds one after the other until `time` has passed. None may find
/// anything.
inline void find_nothing(std::uint32_t seed,
                         std::chrono::duration<double> time) {
  run_result sum;
  const auto began = std::chrono::steady_clock::now();
  const auto runs = test::run_seeds(seed, 1, time, [&](std::uint32_t next) {
    const auto x = simulate(options_of(next));
    sum.events += x.events;
    sum.crashes += x.crashes;
    sum.stops += x.stops;
    sum.splits += x.splits;
    sum.ends_in_split += x.ends_in_split;
    sum.publications += x.publications;
    sum.deliveries += x.deliveries;
    sum.elapsed += x.elapsed;
    BOOST_REQUIRE_MESSAGE(x.violations.empty(),
                          replay_line(next) + '\n' + x.report);
  });
  const std::chrono::duration<double> passed =
    std::chrono::steady_clock::now() - began;
  std::cout << runs << " runs, " << sum.events << " events ("
            << static_cast<std::uint64_t>(static_cast<double>(sum.events)
                                          / passed.count())
            << " per second), " << sum.crashes << " crashes, " << sum.stops
            << " stops, " << sum.splits << " splits with " << sum.ends_in_split
            << " ends, " << sum.publications << " publications, "
            << sum.deliveries << " deliveries, " << sum.elapsed.count() / 1'000
            << " simulated seconds in " << passed.count() << " s\n";
}

/// The given seed with all of its events; else those from 1 on for some
/// `time`. New seeds are left to `run_chaos`.
inline void run_given_or_many(std::chrono::duration<double> time) {
  if (const auto seed = test::given_seed())
    return has_no_violation(options_of(*seed, 100'000));
  find_nothing(1, time);
}

/// As long as `./dev chaos` says.
inline void run_chaos() {
  if (const auto seed = test::given_seed(); seed && test::chaos_time() == 0s)
    return has_no_violation(options_of(*seed, 100'000));
  const auto seed = test::test_seed();
  std::cout << "from " << test::say_seed(seed) << " on\n";
  find_nothing(seed, test::chaos_time());
}

inline void replays_exactly() {
  for (const std::uint32_t seed : {3U, 4U, 5U}) {
    const run_options how{.seed = seed, .events = 1'000};
    const auto first = simulate(how);
    const auto again = simulate(how);
    BOOST_TEST(first.hash == again.hash, "seed " << seed);
    BOOST_TEST(first.events == again.events);
  }
}

/// Runs up to `runs` seeds until one finds something, which has to be one of
/// `expected`: invariants, or "node" for a node that refuses to go on.
inline void finds(run_options how,
                  std::initializer_list<const char*> expected) {
  constexpr std::uint32_t runs = 100;
  std::size_t events = 0;
  for (std::uint32_t seed = 1; seed <= runs; ++seed) {
    how.seed = seed;
    const auto result = simulate(how);
    events += result.events;
    if (result.violations.empty())
      continue;
    const auto& first = result.violations.front();
    std::cout << "run " << seed << ", " << events << " events: " << first
              << '\n';
    bool right = false;
    for (const std::string_view what : expected)
      right |= first.starts_with(what);
    BOOST_TEST(right, result.report);
    return;
  }
  BOOST_ERROR("nothing was found in " << runs << " runs, " << events
                                      << " events");
}

inline void finds(const machine_shape& broken,
                  std::initializer_list<const char*> expected) {
  finds(run_options{.machine = broken}, expected);
}

} // namespace troupe::simulator
