#pragma once
// Schemas that EMQX stores in another form than this broker.

#include "base/result.hpp"
#include "cli/import/hocon.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// Replaces the path of a Protobuf bundle with the texts of its files. Other
/// schemas are returned unchanged.
base::result<hocon_value> with_bundle_files(hocon_value schema,
                                            const import_files& from);

/// Returns a configuration of EMQX 5 with the schemas in an export of EMQX 4.
hocon_value schemas_of_emqx4(const import_file& exported);

} // namespace troupe::cli
