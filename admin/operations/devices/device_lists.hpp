#pragma once
// Operations that list, count and export devices.

#include "admin/operations/devices/device_filter.hpp"
#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Returns `data`, and `meta` with `limit`, `hasnext` and the next `cursor`. A
/// page may be short or empty although more devices follow.
struct list_devices : device_filter {
  static constexpr operation_traits traits{.name = "device list"};
  std::string cursor{};
  std::size_t limit = 100;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(list_devices, (),
                      (tenant, group, kind, status, enabled, name, where,
                       sees_shadows, cursor, limit))

/// One step of an export. It returns the next text of the file as `csv`, and a
/// `cursor` unless the file is complete. The header needs the names of all
/// attributes, so the first steps only collect those, and their `csv` is empty.
struct export_devices : device_filter {
  static constexpr operation_traits traits{.name = "device export"};
  std::string cursor{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(export_devices, (),
                      (tenant, group, kind, status, enabled, name, where,
                       sees_shadows, cursor))

/// Returns the `counts` of a group or of all devices, and the same for its
/// `kinds` and for the `groups` below it.
struct count_devices {
  static constexpr operation_traits traits{.name = "device counts"};
  std::string tenant{};
  std::string group{}; ///< an ID or a path
  std::string kind{};
  std::size_t depth = 0; ///< the levels in `groups`; 0: all
  bool without_kinds = false;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(count_devices, (),
                      (tenant, group, kind, depth, without_kinds))

} // namespace troupe::admin::ops
