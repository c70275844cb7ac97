#pragma once
// Runs a story with many seeds, with or without a rule that is broken.

#include "shard/rules.hpp"
#include "tests/simulator/cluster/stage.hpp"

#include <cstdint>
#include <string_view>

namespace troupe::simulator {

using story = void (*)(stage& on);

/// What the nodes have counted and the checks have judged in all runs.
struct story_sums {
  counter_sums counted;
  judged_counts judged;
};

/// No seed may find anything. The tier `chaos` runs further seeds, and checks
/// that a seed repeats exactly.
story_sums ends_well(story of, const nodes_shape& shape = {});

/// Runs seeds until something is wrong, for a minute at most.
/// @param expected  what is wrong first.
void notices(shard::rule what, story of, std::string_view expected,
             const nodes_shape& shape = {});

} // namespace troupe::simulator
