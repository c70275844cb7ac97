#pragma once
// How a call changes settings on all nodes.

#include "admin/api/api_server.hpp"
#include "server/settings/changed_settings.hpp"

namespace troupe::admin {

/// On the control thread. @returns a refusal, if nothing is to be changed.
using settings_edit = std::function<std::optional<api_result>(
  server::broker& of, server::changed_settings& all)>;

/// Tries the edit on this node, keeps it for all if it works, and waits until
/// those that answer have it. For patient calls.
/// @returns the failure, if it is one.
std::optional<api_result> change_settings(api_server& api,
                                          const api_request& by,
                                          const settings_edit& edit);

/// Those of `wanted` that are otherwise `now`. Programs send back all that they
/// were shown, which must neither pin each value nor put stars for a secret.
boost::json::object differing_values(const boost::json::object& wanted,
                                     const boost::json::object& now);

/// `values_of` the settings in force on this node.
std::optional<boost::json::object> values_in_force(api_server& api,
                                                   const std::string& section);

} // namespace troupe::admin
