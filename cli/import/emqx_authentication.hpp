#pragma once
// EMQX's authentication chains and the users of its built-in database.

#include "cli/import/emqx_listeners.hpp"
#include "cli/import/emqx_namespaces.hpp"

#include <vector>

namespace troupe::cli {

/// This broker has one chain and one list of users. A listener that
/// authenticates stays open only if its first authenticator is the first one of
/// that chain.
/// @param exports  the files of users that were named on the command line
void import_emqx_authentication(import_draft& into, const import_files& from,
                                const hocon_value& conf,
                                const std::vector<emqx_listener>& listeners,
                                std::vector<import_file> exports,
                                emqx_namespaces& namespaces);

} // namespace troupe::cli
