#include "tests/simulator/cluster/stories.hpp"

#include "tests/simulator/cluster/broken.hpp"
#include "tests/simulator/replay_line.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <ctime>
#include <exception>
#include <iostream>
#include <string>
#include <vector>

namespace troupe::simulator {

namespace {

struct ending {
  std::vector<std::string> violations; ///< empty: all is well
  std::string report;
  std::uint64_t hash = 0; ///< of all that happened
  story_sums sums{};
};

ending tell(story of, std::uint32_t seed, const nodes_shape& shape) {
  try {
    stage on{seed, shape};
    try {
      of(on);
    } catch (const std::exception& e) {
      return {{std::string{"node: "} + e.what()}, on.report() + e.what()};
    }
    return {on.seen().violations,
            on.report(),
            on.hash(),
            {on.cluster().counted(), on.seen().judged}};
  } catch (const std::exception& e) {
    return {{std::string{"node: "} + e.what()}, e.what()};
  }
}

} // namespace

story_sums ends_well(story of, const nodes_shape& shape) {
  const auto given = test::given_seed();
  const auto time = test::chaos_time() / 25; // there are about so many stories
  story_sums sums;
  std::uint64_t hash = 0;
  std::uint32_t last = 0;
  const auto told = test::run_seeds(
    given.value_or(1), given ? 1 : 3, time, [&](std::uint32_t seed) {
      const auto x = tell(of, seed, shape);
      BOOST_REQUIRE_MESSAGE(x.violations.empty(),
                            replay_line(seed) + '\n' + x.report);
      for (const auto& [name, sum] : x.sums.counted)
        sums.counted[name] += sum;
      sums.judged += x.sums.judged;
      hash = x.hash;
      last = seed;
    });
  std::cout << "told " << told << " times\n";
  if (time > 0s)
    BOOST_TEST(hash == tell(of, last, shape).hash);
  return sums;
}

void notices(shard::rule what, story of, std::string_view expected,
             const nodes_shape& shape) {
  if (!shard::rules_can_break) {
    std::cout << "a program without assertions has no rules to break\n";
    return;
  }
  const broken one{what};
  // Of this process: others may be busy as well.
  const auto began = std::clock();
  for (auto seed = test::given_seed().value_or(1);
       std::clock() - began < 60 * CLOCKS_PER_SEC; ++seed) {
    const auto x = tell(of, seed, shape);
    if (x.violations.empty())
      continue;
    std::cout << "seed " << seed << ": " << x.violations.front() << '\n';
    BOOST_TEST(x.violations.front().starts_with(expected), x.report);
    return;
  }
  BOOST_ERROR("nothing was found");
}

} // namespace troupe::simulator
