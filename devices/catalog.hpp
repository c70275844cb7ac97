#pragma once
// Kinds and groups of devices, which are cluster metadata.

#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::devices {

// The prefixes of the records' keys.
inline constexpr std::string_view kind_records = "devices/kind/";
inline constexpr std::string_view group_records = "devices/group/";
inline constexpr std::string_view job_records = "devices/job/";
/// This record exists once the subscriptions from before the feature
/// `dotted_names` have been copied to the shards of such names.
inline constexpr std::string_view dotted_names_record = "devices/dotted_names";

enum class secret_hash : std::uint8_t { sha256, sm3 };
std::string_view name_of(secret_hash hash) noexcept;

/// All tenants share the kinds.
struct device_kind {
  static constexpr std::size_t count_max = 1'000;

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
  std::string enroll_group{}; ///< an ID; empty: none
  /// The organizational unit in the certificates that enroll; empty: any.
  std::string enroll_unit{};
  secret_hash hash = secret_hash::sha256; ///< for new secrets

  friend bool operator==(const device_kind&, const device_kind&) = default;
};

struct device_group {
  static constexpr std::size_t levels_max = 7;
  static constexpr std::size_t count_max = 100'000;
  static constexpr std::size_t name_bytes_max = 128;

  std::string id{};          ///< nine decimal digits
  std::uint64_t version = 0; ///< the revision of its record
  std::string name{};
  std::string parent{}; ///< an ID; empty: it is a root
  /// It never changes, and all groups below a root have the root's tenant.
  std::string tenant{};

  friend bool operator==(const device_group&, const device_group&) = default;
};

std::string kind_key(std::string_view name);
std::string group_key(std::string_view id);
std::string to_record(const device_kind& kind);
std::string to_record(const device_group& group);
/// An unreadable record gives a kind whose `acl` is not valid.
device_kind kind_from_record(std::string_view name, std::uint64_t revision,
                             std::string_view record);
/// An unreadable record gives a root that is named like its ID.
device_group group_from_record(std::string_view id, std::uint64_t revision,
                               std::string_view record);

base::result<void> check_group_name(std::string_view name);
/// The names in a path such as `east/outlet-17`. They borrow from `path`.
std::vector<std::string_view> names_in_path(std::string_view path);

/// A user's text for an error message: shortened, escaped and in quotes.
std::string quoted_value(std::string_view text);

} // namespace troupe::devices
