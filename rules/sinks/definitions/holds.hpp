#pragma once
// What the sinks of a rule hold in the shards, and how a change changes that.

#include "rules/sinks/definitions/definition.hpp"
#include "shard/command.hpp"

namespace troupe::rules::sinks {

/// Whether the ID is that of an action or connector whose messages wait in the
/// shards for the end of a period.
inline bool is_archive(std::string_view id) { return id.starts_with("s3:"); }

/// In `definition::held` for `cluster::own_filter`, which JSON cannot have.
inline constexpr std::string_view own_copies = "$events";

/// Sets `sinks` and `held`. An action that the rule had before keeps its sink,
/// and with it what waits.
/// @param before  without sinks: the rule is new.
void plan_holds(definition& rule, const definition& before);

/// Sets `compared`, `keeping` and `parking`, as the rule's actions ask for.
/// @returns whether that has changed them.
bool plan_delivery_holds(definition& rule, const actors::record_board& records);

/// The rule in the middle of a change, see `definition::changed_by`.
definition with_holds_of(definition before, const definition& after);

/// Those that are new come first, so that no message falls between two filters.
std::vector<shard::hold_command> holds_between(const definition& before,
                                               const definition& after);

} // namespace troupe::rules::sinks
