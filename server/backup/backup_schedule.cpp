#include "server/backup/backup_schedule.hpp"

#include "base/time_text.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace troupe::server {

namespace {

constexpr std::int64_t schedule_hour_ms = 3'600'000;
constexpr std::int64_t schedule_day_ms = 24 * schedule_hour_ms;

/// Returns a moment that has the time of day `HH:MM` with an offset or `Z`.
std::optional<std::int64_t> read_time_of_day(const std::string& text) {
  constexpr std::size_t zone_at = 5;
  if (text.find_first_of("Z+-") != zone_at)
    return std::nullopt;
  return base::read_time("2000-01-01T" + text.substr(0, zone_at) + ":00"
                         + text.substr(zone_at));
}

} // namespace

backup_schedule::backup_schedule(std::string text, std::int64_t period_ms,
                                 std::int64_t phase_ms)
  : text_(std::move(text)),
    period_ms_(period_ms),
    phase_ms_(phase_ms) {}

base::result<backup_schedule> backup_schedule::parse(const std::string& text) {
  if (const auto moment = read_time_of_day(text))
    return backup_schedule{text, schedule_day_ms, *moment};
  const auto interval = config::read_duration(text);
  if (interval && interval->count() >= 1'000
      && interval->count() <= 365 * schedule_day_ms)
    return backup_schedule{text, interval->count(), 0};
  return base::error{
    base::error_kind::invalid,
    config::quoted(text)
      + " is not a schedule: write a time of day with its offset from UTC, "
        "such as 02:30+08:00 or 18:30Z, or an interval from 1s to 365d, such "
        "as 6h"};
}

std::int64_t backup_schedule::next_after(std::int64_t ms) const noexcept {
  const auto elapsed =
    ((ms - phase_ms_) % period_ms_ + period_ms_) % period_ms_;
  return ms - elapsed + period_ms_;
}

bool backup_schedule::is_due(std::int64_t last_ms,
                             std::int64_t now_ms) const noexcept {
  return now_ms >= next_after(last_ms) || last_ms > now_ms + period_ms_;
}

bool backup_schedule::is_overdue(std::int64_t last_ms,
                                 std::int64_t now_ms) const noexcept {
  const auto allowed_ms = period_ms_ + std::min(period_ms_, schedule_hour_ms);
  // A time far in the future must not silence the alarm until then.
  return now_ms >= next_after(last_ms) + allowed_ms
         || last_ms > now_ms + allowed_ms;
}

std::chrono::milliseconds
backup_schedule::retry_delay(std::uint32_t failures) const noexcept {
  constexpr std::int64_t first_ms = 10'000;
  const auto doublings = std::clamp<std::uint32_t>(failures, 1, 16) - 1;
  return std::chrono::milliseconds{
    std::min({first_ms << doublings, schedule_hour_ms, period_ms_})};
}

} // namespace troupe::server
