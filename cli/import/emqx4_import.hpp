#pragma once
// The configuration, plugins and data of EMQX 4.

#include "cli/import/emqx_environment.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// Whether one of the named files can only be of EMQX 4.
bool has_emqx4_files(const import_files& from);

/// Also reads the files that emqx.conf refers to, and those of loaded plugins.
/// @throws std::runtime_error  a file has an error, with its place
void import_emqx4(import_draft& into, const import_files& from,
                  const emqx_environment& environment);

} // namespace troupe::cli
