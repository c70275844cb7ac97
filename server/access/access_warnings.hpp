#pragma once
// Access that is open wider than whoever wrote the settings may think.

#include "auth/acl.hpp"
#include "config/load.hpp"

#include <vector>

namespace troupe::server {

/// Rules for listeners that there are none of; rules and mountpoints that
/// trust user names which nobody verifies.
/// @param rules  null: there are none.
std::vector<config::problem> access_warnings(const auth::acl* rules,
                                             const config::settings& from);

} // namespace troupe::server
