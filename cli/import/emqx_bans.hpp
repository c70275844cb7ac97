#pragma once
// EMQX's bans. One that cannot be read closes all listeners.

#include "cli/import/emqx4_export.hpp"
#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"

namespace troupe::cli {

void import_emqx4_bans(import_draft& into, const emqx4_export& exported);

/// Reads the CSV file in `banned.bootstrap_file` of EMQX 5.
void import_emqx_ban_file(import_draft& into, const import_files& from,
                          const hocon_value& conf);

/// Adds the bans of an export of EMQX 5.
void import_emqx_ban_tables(import_draft& into, const emqx_archive& archive);

} // namespace troupe::cli
