#include "devices/job_window.hpp"

#include "base/secrets.hpp"

#include <cstdlib>
#include <format>

namespace troupe::devices {

namespace {

constexpr int minutes_per_day = 24 * 60;
constexpr int utc_offset_minutes_max = 14 * 60;

/// Reads `HH:MM`, up to `24:00`.
std::optional<int> read_clock_minutes(std::string_view text) {
  if (text.size() != 5 || text[2] != ':')
    return std::nullopt;
  const auto hours = base::to_number(text.substr(0, 2));
  const auto minutes = base::to_number(text.substr(3));
  if (!hours || !minutes || *minutes > 59)
    return std::nullopt;
  const auto total = static_cast<int>(*hours * 60 + *minutes);
  return total <= minutes_per_day ? std::optional{total} : std::nullopt;
}

std::optional<int> read_utc_offset(std::string_view text) {
  if (text == "Z")
    return 0;
  if (!text.starts_with('+') && !text.starts_with('-'))
    return std::nullopt;
  const auto minutes = read_clock_minutes(text.substr(1));
  if (!minutes || *minutes > utc_offset_minutes_max)
    return std::nullopt;
  return text.front() == '-' ? -*minutes : *minutes;
}

std::string print_clock_minutes(int minutes) {
  return std::format("{:02}:{:02}", minutes / 60, minutes % 60);
}

} // namespace

std::optional<time_window> read_window(std::string_view text) {
  if (text.size() < 12 || text[5] != '-')
    return std::nullopt;
  const auto start = read_clock_minutes(text.substr(0, 5));
  const auto end = read_clock_minutes(text.substr(6, 5));
  const auto offset = read_utc_offset(text.substr(11));
  if (!start || !end || !offset || *start == *end || *start == minutes_per_day)
    return std::nullopt;
  return time_window{static_cast<std::uint16_t>(*start),
                     static_cast<std::uint16_t>(*end),
                     static_cast<std::int16_t>(*offset)};
}

std::string print_window(const time_window& window) {
  const int offset = window.utc_offset_minutes;
  return print_clock_minutes(window.start_minute) + '-'
         + print_clock_minutes(window.end_minute) + (offset < 0 ? '-' : '+')
         + print_clock_minutes(std::abs(offset));
}

bool is_within(const std::optional<time_window>& window,
               std::int64_t now_ms) noexcept {
  if (!window)
    return true;
  const auto minute =
    (now_ms / 60'000 + window->utc_offset_minutes + minutes_per_day)
    % minutes_per_day;
  const bool has_started = minute >= window->start_minute;
  const bool is_before_end = minute < window->end_minute;
  return window->start_minute < window->end_minute
           ? has_started && is_before_end
           : has_started || is_before_end;
}

} // namespace troupe::devices
