// Dates as text, in the years 0 to 9999. Formats have %Y %m %d %H %M %S, the
// fractions %N %6N %3N, and the offsets %z %:z %::z; all else stands for
// itself. All of this throws `evaluation_failure`.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace troupe::rules::sql {

/// In two parts, since 64 bits of nanoseconds end in the year 2262.
struct instant {
  std::chrono::sys_seconds second;
  std::chrono::nanoseconds fraction{0};
};

/// `Z`, `+08`, `+0800`, `+08:00` or `+08:00:00`.
std::chrono::seconds parse_offset(std::string_view text);

std::string write_date(std::string_view format, instant at,
                       std::chrono::seconds offset);

/// @param offset  counts if the text has none.
instant parse_date(std::string_view format, std::string_view text,
                   std::chrono::seconds offset);

instant parse_rfc3339(std::string_view text);

} // namespace troupe::rules::sql
