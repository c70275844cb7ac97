#pragma once
// Waiting for a condition that nothing announces.

#include "base/background_task.hpp"

#include <algorithm>

namespace troupe::base {

/// Asks `done()` with growing pauses. @returns whether it was true in time.
template <class F>
bool comes_true(std::chrono::milliseconds patience, const std::stop_token& stop,
                F&& done) {
  using std::chrono::microseconds;
  const auto until = std::chrono::steady_clock::now() + patience;
  for (microseconds pause{200}; !done();
       pause = std::min(2 * pause, microseconds{50'000}))
    if (std::chrono::steady_clock::now() > until || !sleep_for(pause, stop))
      return false;
  return true;
}

} // namespace troupe::base
