#pragma once
// The settings that are in force on a node, and their change on all nodes.

#include "admin/operations/operation.hpp"

#include <functional>

namespace troupe::server {
class changed_settings;
} // namespace troupe::server

namespace troupe::admin {
class operation_runner;
} // namespace troupe::admin

namespace troupe::admin::ops {

/// Returns all settings under the key `settings`, nested as in the
/// configuration file, with secrets hidden. Rules and connectors are not among
/// them.
struct show_settings {
  static constexpr operation_traits traits{.name = "settings show"};
  operation_result run(const control_context& context) const;
};

/// Returns `server::describe_settings`.
struct describe_settings {
  static constexpr operation_traits traits{.name = "settings describe"};
  operation_result run(const control_context& context) const;
};

/// Returns the rows of `describe_settings` that cluster-wide changes have set.
struct list_changed_settings {
  static constexpr operation_traits traits{.name = "config changes"};
  operation_result run(const control_context& context) const;
};

/// Returns the problems that the node would have with a record of changes.
struct check_changed_settings {
  static constexpr operation_traits traits{.name = "settings check"};
  std::string record{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(check_changed_settings, (), (record))

struct set_setting {
  static constexpr operation_traits traits{.name = "config set",
                                           .changes = true};
  std::string key{};
  std::string value{}; ///< as for `--set`, or a JSON array
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(set_setting, (), (key, value))

struct reset_settings {
  static constexpr operation_traits traits{.name = "config reset",
                                           .changes = true};
  std::string key{}; ///< see `changed_settings::forget`
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(reset_settings, (), (key))

/// Edits the cluster-wide changes. It runs on the control thread.
using settings_edit = std::function<base::result<void>(
  server::broker& broker, server::changed_settings& all)>;

/// Has every node that answers check the edited changes, stores them, and waits
/// until those nodes have applied them. It blocks.
/// @returns `changed` with the `value_changes` on this node, `missing` with the
///          names of the silent nodes, and `audited_member`. The error is
///          `internal` if the changes are stored, but a node cannot apply them.
operation_result change_settings(operation_runner& runner,
                                 const std::string& caller,
                                 const settings_edit& edit);

/// Checks an edit on this node. Returns its `value_changes` as `changed`, and
/// the `sections` in which it can change a value on any node.
operation_result preview_settings(operation_runner& runner,
                                  const settings_edit& edit);

/// The edit of `changed_settings::set`.
settings_edit setting_of(boost::json::object values, bool pins);
/// The edits of `set_setting` and `reset_settings`.
settings_edit setting_of_text(const std::string& key, const std::string& value);
settings_edit reset_of(std::string key);

/// `{"before":{KEY:…},"after":{KEY:…}}` for rows of `value_changes`.
boost::json::object audited_values(const boost::json::array& changes);

} // namespace troupe::admin::ops
