#pragma once
// Times as programs write them.

#include "base/wall_time.hpp"
#include "config/text.hpp"

namespace troupe::admin {

/// RFC 3339, or seconds or milliseconds since 1970.
/// @returns milliseconds since 1970.
inline std::optional<std::int64_t> read_api_time(std::string_view text) {
  constexpr std::int64_t seconds_max = 100'000'000'000; // the year 5138
  if (const auto at = base::read_time(text))
    return at;
  const auto number = config::read_integer(text);
  if (!number || *number < 0 || *number >= seconds_max * 1'000)
    return std::nullopt;
  return *number < seconds_max ? *number * 1'000 : *number;
}

} // namespace troupe::admin
