#pragma once
// The list of a node's certificates.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

struct list_certificates {
  static constexpr operation_traits traits{.name = "certificates",
                                           .scope = operation_scope::rows};
  operation_result run(const control_context& context) const;
};

} // namespace troupe::admin::ops
