#include "admin/api/api_errors.hpp"

namespace troupe::admin {

api_result to_api(const base::error& error, std::string_view missing) {
  const auto failure = [&](unsigned status, std::string_view code) {
    return api_result::failure(status, code, error.message);
  };
  switch (error.kind) {
  case base::error_kind::invalid:
    return failure(400, "BAD_REQUEST");
  case base::error_kind::not_found:
    return failure(404, missing);
  case base::error_kind::exists:
    return failure(400, "ALREADY_EXISTS");
  case base::error_kind::conflict:
    return failure(409, "CONFLICT");
  case base::error_kind::forbidden:
    return failure(403, "FORBIDDEN");
  case base::error_kind::exhausted:
    return failure(400, "EXCEED_LIMIT");
  case base::error_kind::unavailable:
    return failure(503, "SERVICE_UNAVAILABLE");
  case base::error_kind::internal:
    break;
  }
  return failure(500, "INTERNAL_ERROR");
}

api_result to_api(operation_result&& result, std::string_view missing) {
  if (!result)
    return to_api(result.error(), missing);
  return std::move(*result);
}

api_result as_accepted(operation_result&& result) {
  if (!result)
    return to_api(result.error());
  return {202, std::move(*result)};
}

api_result no_content(const operation_result& result,
                      std::string_view missing) {
  return result ? api_result::nothing() : to_api(result.error(), missing);
}

} // namespace troupe::admin
