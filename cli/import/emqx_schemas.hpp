#pragma once
// Schemas that EMQX stores in another form than this broker.

#include "base/result.hpp"
#include "cli/import/emqx4_export.hpp"
#include "cli/import/hocon.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// Replaces the path of a Protobuf bundle with the texts of its files. Other
/// schemas are returned unchanged.
base::result<hocon_value> with_bundle_files(hocon_value schema,
                                            const import_files& from);

/// Adds the exported schemas to `root`, which is a configuration of EMQX 5.
void convert_emqx4_schemas(const emqx4_export& exported, hocon_value& root);

} // namespace troupe::cli
