#pragma once
// Operations on the authentication and authorization back ends of each node.
// Their definitions are changed with `server::chain_editor`.

#include "admin/operations/operation.hpp"
#include "server/access/chain_plan.hpp"

namespace troupe::admin::ops {

struct list_backends {
  static constexpr operation_traits traits{.name = "backends list",
                                           .scope = operation_scope::rows};
  operation_result run(const control_context& context) const;
};

struct reset_backend_cache {
  static constexpr operation_traits traits{.name = "backends reset-cache",
                                           .scope = operation_scope::objects,
                                           .changes = true,
                                           .everywhere = true};
  std::string kind{}; ///< `authentication`, `authorization`, or empty for both
  operation_result run(const control_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(reset_backend_cache, (), (kind))

} // namespace troupe::admin::ops
