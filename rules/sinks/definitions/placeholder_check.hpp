#pragma once
// Finds the placeholders of an action that its rule can never fill.

#include "rules/sinks/definitions/definition.hpp"

namespace troupe::rules::sinks {

/// Returns a warning for each such placeholder, except for those in defaults.
/// @param action  null stands for the rule's built-in actions.
std::vector<std::string> placeholder_warnings(const definition& rule,
                                              const definition* action);

} // namespace troupe::rules::sinks
