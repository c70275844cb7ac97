#pragma once
// The settings that are in force on a node.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Returns all settings under the key `settings`, nested as in the
/// configuration file, with secrets hidden. Rules and connectors are not among
/// them.
struct show_settings {
  static constexpr operation_traits traits{.name = "settings show"};
  operation_result run(const control_context& context) const;
};

} // namespace troupe::admin::ops
