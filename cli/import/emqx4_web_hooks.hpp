#pragma once
// The plugin emqx_web_hook, as rules with an HTTP action.

#include "cli/import/emqx4_conf.hpp"

namespace troupe::cli {

/// Adds a rule with the body of EMQX 4 for each hook to `root`, in the form
/// that `import_emqx_definitions` reads.
void convert_emqx4_web_hooks(import_draft& into, emqx4_conf& conf,
                             hocon_value& root);

} // namespace troupe::cli
