#pragma once
// Operations on the counters of rules, actions, sources and connectors.

#include "admin/operations/operation.hpp"
#include "rules/sinks/definitions/subject.hpp"

namespace troupe::admin::ops {

struct list_rules {
  static constexpr operation_traits traits{.name = "rules list",
                                           .scope = operation_scope::rows};
  operation_result run(const control_context& context) const;
};

/// Returns the row of one definition and, for a rule, the rows of its actions.
struct show_rule {
  static constexpr operation_traits traits{.name = "rules show",
                                           .scope = operation_scope::rows};
  rules::sinks::subject kind = rules::sinks::subject::rule;
  std::string id{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_rule, (), (kind, id))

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
