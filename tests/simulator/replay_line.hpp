#pragma once
// The command that repeats a failed run.

#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <cstdint>
#include <string>

namespace troupe::simulator {

/// The command that runs the current test case again with this seed. The case
/// is named with its suite, as `--run_test` needs it.
inline std::string replay_line(std::uint32_t seed) {
  namespace framework = boost::unit_test::framework;
  return test::say_seed(seed) + ' ' + framework::master_test_suite().argv[0]
         + " --run_test=" + framework::current_test_case().full_name();
}

} // namespace troupe::simulator
