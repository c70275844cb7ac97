#pragma once
// Refuses conditions over devices that would silently match nothing.

#include "base/result.hpp"
#include "rules/sql/statement.hpp"

#include <string_view>

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin {

/// Fails if the condition names an unknown column anywhere, or compares one
/// with a value that it can never have.
base::result<void> check_device_columns(const rules::sql::statement& condition);

/// Fails if the condition names a kind, a group or a tenant that does not
/// exist. It blocks.
/// @param tenant  if not empty, only it and its groups exist.
base::result<void> check_named_objects(actors::shared_state& node,
                                       const rules::sql::statement& condition,
                                       std::string_view tenant);

/// Like `check_named_objects`, but one existing name for each column is enough,
/// so that a saved search survives the deletion of one of its kinds or groups.
base::result<void>
check_searched_objects(actors::shared_state& node,
                       const rules::sql::statement& condition,
                       std::string_view tenant);

} // namespace troupe::admin
