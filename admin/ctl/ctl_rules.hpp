#pragma once
// `troupe ctl rules`: how rules, actions, sources and connectors are doing.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

inline constexpr ctl_argument rules_reset_places[] = {
  {"KIND", "kind", "rule, action, source or validation"},
  {"ID", "id", "As rules list shows it"},
};

std::string print_rules(const boost::json::value& answer);
std::string print_rules_reset(const boost::json::value& answer);

} // namespace troupe::admin
