#pragma once
// What a known caller may do: the decisions, without I/O.

#include "admin/api/api_call.hpp"
#include "admin/operations/access/api_keys.hpp"
#include "base/result.hpp"

namespace troupe::admin {

/// Checks the caller's role and scopes against the route.
/// @param key  the caller's; null for a dashboard user or the local reader
base::result<void> check_route(const api_caller& caller, const api_key* key,
                               const api_call& call);

/// Checks the topics and the group that a validated request names, after
/// `check_route` has allowed its route.
base::result<void> check_targets(const api_request& request,
                                 const api_key* key);

/// The error for a caller who asks for payloads and may not see them.
base::error payloads_forbidden();

} // namespace troupe::admin
