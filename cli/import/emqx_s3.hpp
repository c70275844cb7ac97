#pragma once
// The S3 connectors and actions of EMQX 5 and 6.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"

namespace troupe::cli {

/// Rewrites them for `import_emqx_definitions`, and notes what differs.
void adapt_emqx_s3(import_draft& into, hocon_value& conf);

} // namespace troupe::cli
