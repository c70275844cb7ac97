#pragma once
// The bridges of EMQX 5, each of which is a connector with an action or source.

#include "cli/import/hocon.hpp"
#include "cli/import/import_draft.hpp"

namespace troupe::cli {

struct bridge_parts {
  hocon_value connector;
  hocon_value action;
};

/// Sorts the settings of a bridge by what the connector type declares. Unknown
/// ones go to the connector, whose check then names them.
bridge_parts split_bridge(const std::string& type, hocon_value settings,
                          const std::string& connector_name);

/// A valid name that is not a member of any of `taken`, which may be null.
std::string
free_definition_name(const std::string& wanted,
                     std::initializer_list<const hocon_value*> taken);

/// An item of a rule's `actions`, such as `republish`.
hocon_value function_action(const std::string& function, hocon_value arguments);

/// Replaces `bridges` with connectors, actions and sources, and renames them in
/// the rules. Whatever EMQX forwards without a rule gets one.
void upgrade_emqx_bridges(import_draft& into, hocon_value& conf);

} // namespace troupe::cli
