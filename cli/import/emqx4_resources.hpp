#pragma once
// An action of EMQX 4's rule engine with its resource, as a bridge of EMQX 5.

#include "cli/import/hocon.hpp"

namespace troupe::cli {

struct emqx4_bridge {
  std::string type;     ///< of the connector
  hocon_value settings; ///< as `split_bridge` takes them
  std::string advice;   ///< for a note; may be empty
};

/// @param action  such as `data_to_webserver`
/// @param given   the resource's `config`, merged with the action's `args`
/// @returns nullopt if this broker has no such action.
std::optional<emqx4_bridge>
bridge_of_emqx4_action(const std::string& action,
                       const std::string& resource_type,
                       const hocon_value& given);

} // namespace troupe::cli
