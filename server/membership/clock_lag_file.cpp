#include "server/membership/clock_lag_file.hpp"

#include "base/whole_file.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>

namespace troupe::server {

namespace {

constexpr auto clock_lag_file_name = "clock_lag";

} // namespace

std::chrono::milliseconds
read_clock_lag(const std::filesystem::path& directory) {
  constexpr std::int64_t lag_max_ms = std::int64_t{1} << 50;
  std::int64_t lag_ms = 0;
  if (const auto path = directory / clock_lag_file_name;
      std::filesystem::exists(path)) {
    const auto text = base::read_whole_file(path, 4'096);
    std::from_chars(text.data(), text.data() + text.size(), lag_ms);
  }
  return std::chrono::milliseconds{
    std::clamp<std::int64_t>(lag_ms, 0, lag_max_ms)};
}

base::result<void> write_clock_lag(const std::filesystem::path& directory,
                                   std::chrono::milliseconds lag) {
  try {
    base::replace_file(directory / clock_lag_file_name,
                       std::to_string(lag.count()) + '\n');
    return {};
  } catch (const std::filesystem::filesystem_error& e) {
    return base::error{
      base::error_kind::unavailable,
      std::string{"cannot save the lag of the cluster's time: "} + e.what()};
  }
}

} // namespace troupe::server
