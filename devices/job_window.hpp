#pragma once
// The part of each day in which a job's executions may begin.

#include "devices/execution.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::devices {

/// Reads a text such as `22:00-05:00+08:00` or `01:00-03:00Z`.
std::optional<time_window> read_window(std::string_view text);
std::string print_window(const time_window& window);

/// The start belongs to a window, and the end does not. Without a window, the
/// result is always true.
bool is_within(const std::optional<time_window>& window,
               std::int64_t now_ms) noexcept;

} // namespace troupe::devices
