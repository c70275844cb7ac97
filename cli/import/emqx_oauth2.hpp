#pragma once
// The member `oauth2` of EMQX's HTTP connectors and back ends.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"

namespace troupe::cli {

/// Removes the settings of `oauth2` that have no effect in EMQX.
void adapt_oauth2(hocon_value& entry);

/// Notes that the token service's certificate is verified here, unless `entry`
/// says whether it is.
void note_oauth2_verification(import_draft& into, const hocon_value& entry);

} // namespace troupe::cli
