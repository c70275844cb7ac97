#pragma once
// EMQX's configuration, users and rules.

#include "cli/import/embedded_files.hpp"
#include "cli/import/import_draft.hpp"
#include "cli/import/import_files.hpp"

namespace troupe::cli {

/// What each of the files is it says itself: HOCON, users in CSV or JSON, or an
/// acl.conf. Several of HOCON are put together as EMQX does. Files of EMQX 4
/// go to `import_emqx4`.
/// @param service  of a Compose file; may be empty.
/// @throws std::runtime_error  a file has a mistake, with its place
void import_emqx(import_draft& into, import_files& from,
                 const std::string& service, embedded_files& embedded);

} // namespace troupe::cli
