#pragma once
// Gives each setting that the import has accepted EMQX's effect, or a note. The
// notes agree with docs/reference/emqx-differences.md. Call these last.

#include "cli/import/emqx4_conf.hpp"

namespace troupe::cli {

void review_emqx_effects(import_draft& into, const hocon_value& conf);
/// @param at  the place of notes about the whole configuration
void review_emqx4_effects(import_draft& into, const emqx4_conf& conf,
                          const import_place& at);

} // namespace troupe::cli
