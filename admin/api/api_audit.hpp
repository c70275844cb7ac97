#pragma once
// Records the API's changes in the audit log.

#include "admin/api/api_call.hpp"
#include "admin/api/api_path.hpp"

namespace troupe::admin {

/// How logs name the caller, for example `key billing`.
std::string caller_name(const api_caller& x);

/// Runs a blocking handler. If the route changes something, it records the
/// caller, the state before and after, and the status.
api_result run_audited(api_server& api, const api_router& router,
                       api_patient handler, const api_request& request);

} // namespace troupe::admin
