#pragma once
// Reads the `from` and `to` of a request.

#include "base/result.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace troupe::admin::ops {

/// In Unix microseconds, which are never negative. A missing end is no limit.
struct time_range {
  std::optional<std::int64_t> from_us{};
  std::optional<std::int64_t> to_us{}; ///< excluded

  bool contains(std::int64_t time_us) const noexcept {
    return (!from_us || time_us >= *from_us) && (!to_us || time_us < *to_us);
  }
};

/// Each text is empty, a time with its zone, `now`, a duration before `now_ms`,
/// or Unix seconds, milliseconds or microseconds.
base::result<time_range> read_time_range(std::string_view from,
                                         std::string_view to,
                                         std::int64_t now_ms);

} // namespace troupe::admin::ops
