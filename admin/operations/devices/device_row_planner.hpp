#pragma once
// Decides what one row of an import makes of a device.

#include "base/result.hpp"
#include "devices/catalog.hpp"
#include "devices/device_table.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_set>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// What a row's secret or certificate does to the device's other ones.
enum class credential_import : std::uint8_t {
  rotate,  ///< They stay until the device has used the new one.
  replace, ///< They are deleted.
};

struct device_row_plan {
  devices::device_settings settings{};
  /// The group of the row does not exist yet, so `settings` lacks its ID.
  bool lacks_group = false;
  /// The row's credential is pending, so an older one still logs in.
  bool keeps_old_credential = false;
};

/// Checks rows against the kinds, groups and tenants, and writes nothing. A dry
/// run and a real import therefore refuse the same rows.
class device_row_planner {
public:
  /// @param tenant  owns all rows; empty: each row names its own.
  /// @param names_office  an empty namespace counts as `@head-office`.
  device_row_planner(actors::shared_state& node, std::string tenant,
                     bool names_office, bool replaces_credentials);

  /// Notes, before the first `plan`, that a row of the file has a namespace.
  void note_named_namespace() noexcept { has_named_namespace_ = true; }

  /// Whether `plan` may refuse any row because its namespace is empty.
  bool wants_namespaces() const;
  /// Whether it refuses this row, whose namespace is empty, for that reason.
  bool lacks_namespace(const devices::table_row& row, bool is_new) const;

  /// @param existing  the device with the row's name, of any tenant; or null.
  base::result<device_row_plan> plan(const devices::table_row& row,
                                     const devices::device* existing) const;
  /// Notes the missing groups on a path, unless they would exceed the limit.
  base::result<void> note_missing_groups(const std::string& path);
  std::size_t missing_groups() const noexcept { return missing_paths_.size(); }

private:
  base::result<void> place(const devices::table_row& row,
                           device_row_plan& planned) const;
  /// For an import of the head office, after `place`.
  base::result<void> check_owner(const devices::table_row& row,
                                 const std::string& owner, bool is_new) const;

  actors::shared_state& node_;
  const std::string tenant_;
  const bool names_office_;
  const credential_import credentials_;
  bool has_named_namespace_ = false;
  const std::size_t groups_before_;
  std::unordered_set<std::string> missing_paths_;
};

} // namespace troupe::admin
