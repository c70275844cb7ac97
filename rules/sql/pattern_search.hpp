// Searches with a regular expression, and charges a budget for the real work.
#pragma once

#include "rules/sql/budget.hpp"

#include <re2/re2.h>
#include <string_view>

namespace troupe::rules::sql {

/// Whether the pattern matches anywhere in the text. This costs one step for
/// each byte while the states of RE2's automaton fit into its cache.
/// @throws bound_reached
bool search_within(budget& limits, const RE2& pattern, std::string_view text);

} // namespace troupe::rules::sql
