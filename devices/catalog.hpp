#pragma once
// Kinds and groups of devices, which are cluster metadata.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::devices {

// The prefixes of the records' keys.
inline constexpr std::string_view kind_records = "devices/kind/";
inline constexpr std::string_view group_records = "devices/group/";
inline constexpr std::string_view job_records = "devices/job/";
inline constexpr std::string_view file_records = "devices/file/";

/// All tenants share the kinds.
struct device_kind {
  std::string name{};
  std::uint64_t version = 0; ///< the revision of its record
  std::string description{};
  std::string acl{}; ///< ACL rules as a JSON array; empty: none
  // Names in the schema registry; empty: none.
  std::string reported_schema{};
  std::string desired_schema{};
  std::uint32_t missing_after_s = 0; ///< 0: never
  bool signed_login = false;
  bool enroll = false;
};

struct device_group {
  static constexpr std::size_t levels_max = 7;

  std::string id{};          ///< see `is_identifier`
  std::uint64_t version = 0; ///< the revision of its record
  std::string name{};
  std::string parent{}; ///< an ID; empty: it is a root
  /// It never changes, and the groups below a tenant's group have it too.
  std::string tenant{};
};

} // namespace troupe::devices
