#pragma once
// Mistakes in schemas and external registries, and in how rules use them. All
// throws std::invalid_argument.

#include "rules/sinks/definitions/definition.hpp"
#include "rules/sql/schemas/schema.hpp"

namespace troupe::rules::sinks {

/// As `checked`, of a schema or a registry, but for its name.
definition checked_of_registry(subject of, boost::json::object given,
                               const definition* before);

sql::schema_ptr make_schema(const definition& x);

/// Whether each call of the rule that names the schema can work with it.
void check_use(const definition& rule, const definition& schema);
/// Whether all that a rule names is there and fits; whether a schema fits all
/// rules that name it.
void check_uses(const definition& x, const actors::record_board& among);

} // namespace troupe::rules::sinks
