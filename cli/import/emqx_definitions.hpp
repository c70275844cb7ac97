#pragma once
// EMQX's schemas, connectors, actions, sources, rules and validations.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// Adds each definition that the rule engine accepts, and a note for each other
/// one. A rule that needs a definition which was left out is disabled. A
/// validation that refuses messages and was left out closes all listeners.
void import_emqx_definitions(import_draft& into, const import_files& from,
                             const hocon_value& conf);

} // namespace troupe::cli
