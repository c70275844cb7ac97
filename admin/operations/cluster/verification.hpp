#pragma once
// Operations that compare the replicas of each shard (ADR 26).

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Starts a verification unless this node runs one, and replies like
/// `show_verification`.
struct start_verification {
  static constexpr operation_traits traits{.name = "cluster verify",
                                           .changes = true};
  operation_result run(const operation_context& context) const;
};

/// The progress of a running verification, and the result of the last one.
struct show_verification {
  static constexpr operation_traits traits{.name = "cluster verification",
                                           .scope = operation_scope::shared};
  operation_result run(const operation_context& context) const;
};

// Nodes of different releases send these two to each other, so their names,
// fields and reply keys must stay as they are.

/// Replies with the number of shards that this node has compared so far, or
/// with null if it runs no verification.
struct show_verification_progress {
  static constexpr operation_traits traits{.name = "verification progress"};
  operation_result run(const operation_context& context) const;
};

/// The checksums of one replica; `not_found` if it has not applied the round.
struct read_checksum {
  static constexpr operation_traits traits{.name = "read checksum"};
  std::uint16_t shard = 0;
  std::uint64_t round = 0;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(read_checksum, (), (shard, round))

} // namespace troupe::admin::ops
