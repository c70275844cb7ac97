#pragma once
// Imports EMQX's topic rewrites as `rewrite.rules`.

#include "cli/import/emqx4_conf.hpp"
#include "cli/import/emqx_deliveries.hpp"

namespace troupe::cli {

void import_emqx_rewrites(import_draft& into, const hocon_value& conf);
/// For an installation that loads the module.
void import_emqx4_rewrites(import_draft& into, emqx4_conf& conf,
                           const emqx4_delivery_modules& loaded);

} // namespace troupe::cli
