#include "server/membership/recovery_point_file.hpp"

#include "base/whole_file.hpp"

#include <charconv>
#include <string>

namespace troupe::server {

namespace {

constexpr auto saved_point_file_name = "RECOVERY_POINT";

} // namespace

std::optional<std::int64_t>
read_recovery_point(const std::filesystem::path& directory) {
  const auto path = directory / saved_point_file_name;
  if (!std::filesystem::exists(path))
    return std::nullopt;
  const auto text = base::read_whole_file(path, 4'096);
  std::int64_t point_ms = 0;
  std::from_chars(text.data(), text.data() + text.size(), point_ms);
  return point_ms > 0 ? std::optional{point_ms} : std::nullopt;
}

base::result<void> write_recovery_point(const std::filesystem::path& directory,
                                        std::optional<std::int64_t> point_ms) {
  try {
    const auto path = directory / saved_point_file_name;
    if (point_ms)
      base::replace_file(path, std::to_string(*point_ms) + '\n');
    else
      std::filesystem::remove(path);
    return {};
  } catch (const std::filesystem::filesystem_error& e) {
    return base::error{base::error_kind::unavailable,
                       std::string{"cannot save the recovery point: "}
                         + e.what()};
  }
}

} // namespace troupe::server
