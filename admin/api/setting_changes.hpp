#pragma once
// How a call changes settings on all nodes.

#include "admin/api/api_server.hpp"
#include "server/settings/changed_settings.hpp"

namespace troupe::admin {

/// On the control thread. @returns a refusal, if nothing is to be changed.
using settings_edit = std::function<std::optional<api_result>(
  server::broker& of, server::changed_settings& all)>;

/// The response for an error of `ops::change_settings`.
api_result settings_failure(const base::error& error);

/// `ops::change_settings` for blocking handlers with refusals of their own.
/// @returns the failure, if it is one.
std::optional<api_result> change_settings(api_server& api,
                                          const api_request& by,
                                          const settings_edit& edit);

/// Sets values by their full keys; see `changed_settings::set`.
/// @param show  makes the response after a success.
api_result set_settings(api_server& api, const api_request& by,
                        boost::json::object values, bool pins,
                        api_patient show);

/// A successful response, with the old and new values for the audit log.
api_result with_audited_values(api_result response,
                               const boost::json::value& changed);

/// Those of `wanted` that are otherwise `now`. Programs send back all that they
/// were shown, which must neither pin each value nor put stars for a secret.
boost::json::object differing_values(const boost::json::object& wanted,
                                     const boost::json::object& now);

/// `values_of` the settings in force on this node.
std::optional<boost::json::object> values_in_force(api_server& api,
                                                   const std::string& section);

} // namespace troupe::admin
