#include "server/membership/recovery_point_file.hpp"

#include "base/whole_file.hpp"

#include <sstream>
#include <string>

namespace troupe::server {

namespace {

constexpr auto saved_point_file_name = "RECOVERY_POINT";

} // namespace

std::optional<cluster::members::copy_position>
read_recovery_point(const std::filesystem::path& directory) {
  const auto path = directory / saved_point_file_name;
  if (!std::filesystem::exists(path))
    return std::nullopt;
  std::istringstream in{base::read_whole_file(path, 65'536)};
  cluster::members::copy_position position;
  if (!(in >> position.recovery_point_ms) || position.recovery_point_ms <= 0)
    return std::nullopt;
  for (std::uint64_t index = 0; in >> index;)
    position.applied.push_back(index);
  return position;
}

base::result<void> write_recovery_point(
  const std::filesystem::path& directory,
  const std::optional<cluster::members::copy_position>& position) {
  try {
    const auto path = directory / saved_point_file_name;
    if (!position) {
      std::filesystem::remove(path);
      return {};
    }
    auto text = std::to_string(position->recovery_point_ms) + '\n';
    for (const auto index : position->applied)
      text += std::to_string(index) + '\n';
    base::replace_file(path, text);
    return {};
  } catch (const std::filesystem::filesystem_error& e) {
    return base::error{base::error_kind::unavailable,
                       std::string{"cannot save the recovery point: "}
                         + e.what()};
  }
}

} // namespace troupe::server
