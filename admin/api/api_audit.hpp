#pragma once
// Records the API's changes, logins, refusals and consumption in the audit log.

#include "admin/api/api_call.hpp"
#include "admin/api/api_path.hpp"
#include "admin/operations/audit/audit_throttle.hpp"

namespace troupe::admin {

/// How logs name the caller, for example `key billing`.
std::string caller_name(const api_caller& x);

/// Runs a blocking handler. If the route changes something, it records the
/// caller, the state before and after, and the status.
api_result run_audited(api_server& api, const api_router& router,
                       api_patient handler, const api_request& request);

/// The event for a request. Its status is still to be set.
/// @param path  the request's, without the query
audit_event audit_event_of(audit_kind kind, const api_request& request,
                           std::string_view path);

/// Records the answer if its status is 401 or 403.
void audit_refusal(api_server& api, const api_request& request,
                   std::string_view path, const api_result& refusal);

/// Makes bytes that anybody can choose short and valid UTF-8.
std::string audit_text(std::string_view text);

/// @returns the function that records the request once its status is known, or
///          an empty one if the route neither consumes nor shows payloads.
std::function<void(unsigned)> consumption_auditor(api_server& api,
                                                  const api_request& request,
                                                  std::string_view path);

} // namespace troupe::admin
