#pragma once
// Operations on the cluster version (ADR 26).

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// The cluster's version, what each node offers, and the next step.
struct show_version {
  static constexpr operation_traits traits{.name = "cluster version",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

/// Moves the cluster to the version that all nodes offer. The reply has
/// `"done":false` while shards are missing; the operation may be repeated.
struct finalize_upgrade {
  static constexpr operation_traits traits{.name = "cluster finalize",
                                           .changes = true};
  operation_result run(const operation_context& context) const;
};

// Nodes of different releases send these two to each other, so their names,
// fields and reply keys must stay as they are.

struct show_node_version {
  static constexpr operation_traits traits{.name = "node version"};
  operation_result run(const control_context& context) const;
};

/// Raises the format of one node's data directory.
struct raise_data_version {
  static constexpr operation_traits traits{.name = "raise data version",
                                           .changes = true};
  std::uint16_t version = 0;
  operation_result run(const control_context& context) const;
  std::string log_text() const { return std::to_string(version); }
};
BOOST_DESCRIBE_STRUCT(raise_data_version, (), (version))

} // namespace troupe::admin::ops
