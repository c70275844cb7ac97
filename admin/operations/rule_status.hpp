#pragma once
// Operations on the counters of rules, actions, sources and connectors.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

struct list_rules {
  static constexpr operation_traits traits{.name = "rules list",
                                           .scope = operation_scope::rows};
  operation_result run(const control_context& context) const;
};

struct reset_rule_metrics {
  static constexpr operation_traits traits{.name = "rules reset",
                                           .scope = operation_scope::objects,
                                           .changes = true,
                                           .replicated = true};
  std::string kind{}; ///< `rule`, `action` or `source`
  std::string id{};
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(reset_rule_metrics, (), (kind, id))

} // namespace troupe::admin::ops
