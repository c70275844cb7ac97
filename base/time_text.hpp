#pragma once
// Moments as people write them in files and commands.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::base {

/// `2026-07-01T12:00:00Z` (RFC 3339), whole seconds.
/// @param ms  milliseconds since 1970.
std::string print_time(std::int64_t ms);
/// `2026-07-01T12:00:00.000Z`
std::string print_time_ms(std::int64_t ms);
/// RFC 3339 with any offset; seconds may have a fraction.
/// @returns milliseconds since 1970.
std::optional<std::int64_t> read_time(std::string_view given);

} // namespace troupe::base
