#pragma once
// Reads the settings that programs for EMQX send, with `config/emqx_keys`.

#include "admin/api/api_server.hpp"
#include "base/result.hpp"

#include <boost/json/object.hpp>

#include <string>

namespace troupe::admin {

/// This broker's settings by their full keys. Unknown keys stay as they are.
/// @param prefix  of the body's keys, such as `retainer.`
/// @param now     all settings in force. A value that is among them stays as it
///                is, because programs send back all that they were shown.
/// @returns an error that names the values that this broker cannot honour.
base::result<boost::json::object> own_settings(const std::string& prefix,
                                               const boost::json::object& body,
                                               const boost::json::object& now);

/// Sets the `own_settings` of a body on all nodes.
/// @param show  makes the response after a success.
api_result set_section(api_server& api, const api_request& by,
                       const std::string& prefix,
                       const boost::json::object& body, api_patient show);

} // namespace troupe::admin
