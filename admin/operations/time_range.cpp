#include "admin/operations/time_range.hpp"

#include "admin/operations/errors.hpp"
#include "base/time_text.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <string>

namespace troupe::admin::ops {

namespace {
namespace range_ends {

/// Reads RFC 3339, in which the seconds may be missing.
std::optional<std::int64_t> read_zoned_ms(std::string text) {
  constexpr auto minutes_end = std::string_view{"2026-07-01T12:00"}.size();
  constexpr auto offset_size = std::string_view{"+08:00"}.size();
  if (text.size() <= minutes_end)
    return std::nullopt;
  if (text[minutes_end] != ':')
    text.insert(minutes_end, ":00");
  // A plus in the query of a URL arrives as a space.
  if (auto& sign = text[text.size() - offset_size]; sign == ' ')
    sign = '+';
  return base::read_time(text);
}

/// Takes only 0 and the years 2001 to 2286, so that the digits tell the unit,
/// and a date such as 20261230 is not taken for a time in 1970.
std::optional<std::int64_t> read_unix_us(std::string_view text) {
  const auto number = config::read_integer(text).value_or(-1);
  if (number == 0)
    return 0;
  constexpr std::int64_t least_us = 1'000'000'000'000'000;
  for (const std::int64_t unit_us : {1'000'000, 1'000, 1})
    if (number >= least_us / unit_us && number < 10 * least_us / unit_us)
      return number * unit_us;
  return std::nullopt;
}

std::optional<std::int64_t> read_us(std::string_view text,
                                    std::int64_t now_ms) {
  if (text == "now")
    return now_ms * 1'000;
  if (const auto ago = config::read_duration(text))
    return std::max<std::int64_t>(now_ms - ago->count(), 0) * 1'000;
  if (const auto ms = read_zoned_ms(std::string{text}))
    return std::max<std::int64_t>(*ms, 0) * 1'000;
  return read_unix_us(text);
}

base::error refusal(const std::string& field, std::string_view text) {
  return invalid(field
                 + " has to be a time with its zone such as "
                   "2026-07-01T12:00:00Z, a duration ago such as 1h, or a Unix "
                   "time of 10, 13 or 16 digits, not "
                 + in_quotes(server::shortened(text, 64)));
}

} // namespace range_ends
} // namespace

base::result<time_range> read_time_range(std::string_view from,
                                         std::string_view to,
                                         std::int64_t now_ms) {
  const time_range range{range_ends::read_us(from, now_ms),
                         range_ends::read_us(to, now_ms)};
  if (!from.empty() && !range.from_us)
    return range_ends::refusal("from", from);
  if (!to.empty() && !range.to_us)
    return range_ends::refusal("to", to);
  if (range.from_us && range.to_us && *range.to_us < *range.from_us)
    return invalid("to is earlier than from");
  return range;
}

} // namespace troupe::admin::ops
