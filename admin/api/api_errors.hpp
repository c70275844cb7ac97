#pragma once
// Translates the results of operations into HTTP statuses.

#include "admin/api/api_request.hpp"
#include "admin/operations/operation.hpp"

namespace troupe::admin {

/// @param missing  the `code` of a 404, for example CLIENTID_NOT_FOUND
api_result to_api(const base::error& error,
                  std::string_view missing = "NOT_FOUND");
/// Success is 200 with the reply as the body.
api_result to_api(operation_result&& result,
                  std::string_view missing = "NOT_FOUND");
/// Success is 202: the work goes on after the response.
api_result as_accepted(operation_result&& result);
/// Success is 204 without a body.
api_result no_content(const operation_result& result,
                      std::string_view missing = "NOT_FOUND");

} // namespace troupe::admin
