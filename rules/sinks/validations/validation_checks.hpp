#pragma once
// From what an operator wrote to the definition of a schema validation, and to
// its checks. All of it throws std::invalid_argument with the remedy.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sql/message_check.hpp"

#include <functional>

namespace troupe::rules::sinks {

/// As `checked`, except for the name. It does not look for the schemas.
definition checked_validation(boost::json::object given);

/// Returns null if there is no schema of that name.
using schema_finder =
  std::function<std::shared_ptr<const sql::schema>(const std::string& name)>;
/// Throws if a schema is missing or does not fit its check.
std::vector<sql::message_check> make_checks(const definition& validation,
                                            const schema_finder& find_schema);

/// Throws if storing this schema or validation would leave an enabled
/// validation that cannot work.
void check_validations_with(const definition& changed,
                            const actors::record_board& stored);

/// Gives a validation without `position` the one that it had, and a new one the
/// last.
void complete_position(definition& validation, const definition& before,
                       const actors::record_board& stored);
/// Whether `a` runs before `b`.
bool runs_before(const definition& a, const definition& b);

} // namespace troupe::rules::sinks
