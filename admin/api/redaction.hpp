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

/// For all but administrators, it masks SQL literals, the paths of URLs and
/// what `mask_declared_settings` hides. For callers without payloads, it also
/// masks the failures of rules and actions, which can quote a message.
void redact_answer(const api_request& request, api_result& result);

/// The values of a request as the audit log keeps them. No handler has hidden
/// their secrets, so they lose all settings that can hold one.
boost::json::value masked_submission(boost::json::value given);

/// Hides the text of a log line that the action `console` has written.
/// @param line  a JSON object with `cause` and `text`
std::string log_line_without_payloads(const std::string& line);

} // namespace troupe::admin
