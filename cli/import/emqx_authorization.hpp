#pragma once
// EMQX's section `authorization`: its sources in their order, and `no_match`.

#include "cli/import/emqx_listeners.hpp"
#include "cli/import/emqx_namespaces.hpp"

#include <vector>

namespace troupe::cli {

/// From the first source that cannot be imported on, everything is denied.
/// @param conf      null if no configuration file was named
/// @param acl_file  the acl.conf that was named on the command line, or null
void import_emqx_authorization(import_draft& into, const import_files& from,
                               const hocon_value* conf,
                               const std::vector<emqx_listener>& listeners,
                               const import_file* acl_file,
                               const emqx_namespaces& namespaces);

} // namespace troupe::cli
