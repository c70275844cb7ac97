#pragma once
// Imports EMQX's `dashboard.sso.oidc`.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// Turns the login on only if it admits nobody whom EMQX would refuse, and
/// gives nobody a role by default.
void import_emqx_sso(import_draft& into, const import_files& from,
                     const hocon_value& conf);

} // namespace troupe::cli
