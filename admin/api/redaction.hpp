#pragma once
// Removes keys and payloads from answers for callers who may not see them.

#include "admin/api/api_request.hpp"

#include <string>
#include <string_view>

namespace troupe::admin {

/// Replaces comments, long numbers and all quoted texts except the topics of
/// FROM with asterisks. Any literal can be a key, because an alias can carry it
/// to `hmac` or to a header of an HTTP action.
std::string mask_sql_literals(std::string_view sql);

/// Masks the SQL of rules for all but administrators, and the failures of rules
/// and actions, which can quote a message, for callers without payloads.
void redact_answer(const api_request& request, api_result& result);

/// Hides the text of a log line if it can quote a message.
/// @param line  a JSON object with `cause` and `text`
std::string log_line_without_payloads(const std::string& line);

} // namespace troupe::admin
