#pragma once
// Listeners of EMQX, which mostly have the settings of ours.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

#include <string>

namespace troupe::cli {

/// A value in TOML notation: numbers, `true` and `false` without quotes.
std::string toml_of(const cli::hocon_value& x);

/// Opens what EMQX opens, also without being told.
/// @param conf  all of the configuration
/// @param file  for what no file says
void import_emqx_listeners(import_draft& into, const import_files& from,
                           const cli::hocon_value& conf,
                           const std::string& file);

} // namespace troupe::cli
