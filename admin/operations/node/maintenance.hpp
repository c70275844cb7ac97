#pragma once
// Operations on the configuration and the log of one node.

#include "admin/operations/operation.hpp"
#include "config/load.hpp"

namespace troupe::admin::ops {

/// Reads the configuration, users, ACL rules and certificates again.
struct reload_settings {
  static constexpr operation_traits traits{
    .name = "reload", .scope = operation_scope::objects, .changes = true};
  operation_result run(const control_context& context) const;
};

/// Shows what a reload with this configuration file would change.
struct diff_settings {
  static constexpr operation_traits traits{.name = "config diff"};
  std::string file{}; ///< the name, for error messages
  std::string text{};
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(diff_settings, (), (file, text))

/// Sets the level until the next reload.
struct set_log_level {
  static constexpr operation_traits traits{
    .name = "log level", .scope = operation_scope::objects, .changes = true};
  std::string level{}; ///< empty only shows the level
  operation_result run(const control_context& context) const;
};
BOOST_DESCRIBE_STRUCT(set_log_level, (), (level))

struct reopen_log {
  static constexpr operation_traits traits{.name = "log reopen",
                                           .scope = operation_scope::objects};
  operation_result run(const control_context& context) const;
};

/// The differences: `{"changed":[{"key","before","after","takes_effect"}]}`.
boost::json::object diff_answer(const std::vector<config::changed>& all);

} // namespace troupe::admin::ops
