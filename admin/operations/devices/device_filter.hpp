#pragma once
// Which devices a list or an export has.

#include <optional>
#include <string>

namespace troupe::admin {

/// An empty member matches every device.
struct device_filter {
  std::string tenant{};
  std::string group{}; ///< an ID or a path; it includes the groups below it
  std::string kind{};
  std::string status{}; ///< `never`, `online`, `offline` or `missing`
  std::optional<bool> enabled{};
  std::string name{};  ///< the beginning of the name
  std::string where{}; ///< an SQL condition; see `device_condition`
  bool sees_shadows = true;
};

} // namespace troupe::admin
