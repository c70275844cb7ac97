#pragma once
// The rules and resources in an export of EMQX 4.

#include "cli/import/emqx4_export.hpp"
#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"

namespace troupe::cli {

/// Adds them to `root` in the form that `import_emqx_definitions` reads. A rule
/// with an action that has no counterpart is disabled.
void convert_emqx4_rules(import_draft& into, const emqx4_export& exported,
                         hocon_value& root);

} // namespace troupe::cli
