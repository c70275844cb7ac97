#pragma once
// Connectors, actions, sources and rules in the configuration file.

#include "rules/sinks/definitions/definition.hpp"

namespace troupe::rules::sinks {

/// `[connectors.TYPE.NAME]`, `[actions.TYPE.NAME]`, `[sources.TYPE.NAME]`,
/// `[rule_engine.rules.ID]`, `[schema_registry.schemas.NAME]`,
/// `[schema_registry.external.NAME]` and
/// `[schema_validation.validations.NAME]`, in the order of `all_subjects`.
/// @param text  `config::settings::text_with_rules`
/// @throws std::runtime_error  with a line for each mistake.
std::vector<sinks::definition> rules_of_file(const std::string& text,
                                             const std::string& file);

/// Reads the file of the setting `imported_rules_file`, unless that is empty.
/// @throws std::runtime_error  with a line for each mistake.
std::vector<sinks::definition> imported_rules(const std::string& file);

} // namespace troupe::rules::sinks
