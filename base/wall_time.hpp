#pragma once
// The wall clock.

#include "base/time_text.hpp"

#include <chrono>
#include <cstdint>

namespace troupe::base {

using base::print_time;
using base::read_time;

/// Milliseconds since 1970.
inline std::int64_t wall_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
           std::chrono::system_clock::now().time_since_epoch())
    .count();
}

} // namespace troupe::base
