#pragma once
// What a form needs to know about the settings of a node.

#include "config/load.hpp"
#include "server/settings/shared_settings.hpp"

namespace troupe::server {

/// Returns `sections` and `settings`. Each setting has its declaration, its
/// value in force and the origin of that value. Secrets are hidden.
boost::json::object
describe_settings(const config::settings& in_force,
                  const std::vector<config::origin>& origins,
                  const shared_settings& shared);

} // namespace troupe::server
