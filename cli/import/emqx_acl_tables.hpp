#pragma once
// The ACL rules of the built-in database in an export of EMQX 5 and 6.

#include "cli/import/emqx_archive.hpp"
#include "cli/import/emqx_listeners.hpp"
#include "cli/import/emqx_namespaces.hpp"

#include <vector>

namespace troupe::cli {

/// The built-in database here has neither conditions nor namespaces. The lists
/// that have one go into acl.toml, with those that must keep their order to
/// them.
/// @param is_file_first  acl.toml is asked before the database.
/// @returns whether rules were added to acl.toml.
bool import_emqx_acl_tables(import_draft& into, const emqx_archive& archive,
                            const std::vector<emqx_listener>& listeners,
                            const emqx_namespaces& namespaces,
                            bool is_file_first);

} // namespace troupe::cli
