#include "base/time_text.hpp"

#include "base/ascii.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <sstream>

namespace troupe::base {

namespace {

using time_ms = std::chrono::sys_time<std::chrono::milliseconds>;

/// RFC 3339 has only the years 0 to 9999.
time_ms printable_time(std::int64_t ms) {
  return time_ms{std::chrono::milliseconds{
    std::clamp<std::int64_t>(ms, -62'167'219'200'000, 253'402'300'799'999)}};
}

} // namespace

std::string print_time(std::int64_t ms) {
  auto text = print_time_ms(ms / 1'000 * 1'000);
  return text.erase(text.rfind('.'), 4);
}

std::string print_time_ms(std::int64_t ms) {
  return std::format("{:%FT%T}Z", printable_time(ms));
}

std::optional<std::int64_t> read_time(std::string_view given) {
  constexpr std::string_view to_seconds = "0000-00-00T00:00:00";
  auto text = upper_case(given);
  if (text.ends_with('Z'))
    text.replace(text.size() - 1, 1, "+00:00");
  if (text.size() < to_seconds.size() + 6)
    return std::nullopt;
  if (text[10] == ' ')
    text[10] = 'T';
  // <chrono> also takes shorter fields and minute 60, and only three decimals.
  const auto offset = text.substr(text.size() - 6);
  auto shape = text;
  std::ranges::replace_if(
    shape, [](char c) { return c >= '0' && c <= '9'; }, '0');
  const auto fraction_size = text.size() - to_seconds.size() - offset.size();
  const auto fraction =
    fraction_size < 2 ? "" : '.' + std::string(fraction_size - 1, '0');
  if (shape != std::string{to_seconds} + fraction + offset[0] + "00:00"
      || !(offset[0] == '+' || offset[0] == '-') || offset.substr(1) >= "24"
      || offset[4] > '5' || text[14] > '5' || text[17] > '5')
    return std::nullopt;
  text.resize(to_seconds.size() + std::min<std::size_t>(fraction_size, 4));
  std::istringstream in{text + offset};
  time_ms time;
  if (!(in >> std::chrono::parse("%FT%T%Ez", time)))
    return std::nullopt;
  return time.time_since_epoch().count();
}

} // namespace troupe::base
