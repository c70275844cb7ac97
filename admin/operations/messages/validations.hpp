#pragma once
// Operations on schema validations.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Replies with the validations in their order, each with the `matched` and
/// `failed` of the nodes that answer.
struct list_validations {
  static constexpr operation_traits traits{.name = "validation list",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

/// Replies with the settings, as `save_validation` takes them.
struct show_validation {
  static constexpr operation_traits traits{.name = "validation show",
                                           .scope = operation_scope::shared,
                                           .replicated = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_validation, (), (name))

/// Creates or replaces a validation.
struct save_validation {
  static constexpr operation_traits traits{.name = "validation set",
                                           .scope = operation_scope::shared,
                                           .changes = true};
  std::string text{}; ///< the settings as JSON
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(save_validation, (), (text))

struct switch_validation {
  static constexpr operation_traits traits{.name = "validation enable",
                                           .scope = operation_scope::shared,
                                           .changes = true,
                                           .replicated = true};
  std::string name{};
  bool enable = true;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(switch_validation, (), (name, enable))

struct delete_validation {
  static constexpr operation_traits traits{.name = "validation delete",
                                           .scope = operation_scope::shared,
                                           .changes = true,
                                           .replicated = true};
  std::string name{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(delete_validation, (), (name))

/// Gives the validations the positions from 1 on.
struct reorder_validations {
  static constexpr operation_traits traits{.name = "validation reorder",
                                           .scope = operation_scope::shared,
                                           .changes = true};
  std::vector<std::string> order{}; ///< every name, once
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(reorder_validations, (), (order))

} // namespace troupe::admin::ops
