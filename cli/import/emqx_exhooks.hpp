#pragma once
// The ExHook servers of EMQX 4 and 5.

#include "cli/import/emqx4_access.hpp"
#include "cli/import/emqx4_conf.hpp"

namespace troupe::cli {

// A server may admit what a missing link or rule would have refused, so both
// functions follow the import of logins and of the ACL.

/// @param section  the value of `exhook`, or null
void import_emqx_exhooks(import_draft& into, const import_files& from,
                         const hocon_value* section);

void import_emqx4_exhooks(import_draft& into, const import_files& from,
                          emqx4_conf& conf, const emqx4_access& access);

} // namespace troupe::cli
