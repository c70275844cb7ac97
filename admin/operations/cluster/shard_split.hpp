#pragma once
// Operations that split the only shard, in a cluster or on a single node.

#include "admin/operations/operation.hpp"

#include <vector>

namespace troupe::admin::ops {

/// The number of shards, the topic keys, and the progress of a split.
struct show_split {
  static constexpr operation_traits traits{.name = "cluster split status",
                                           .scope = operation_scope::shared};
  operation_result run(const control_context& context) const;
};

/// Makes all checks of `split_shard`, and tells what it changes.
struct preview_split {
  static constexpr operation_traits traits{.name = "cluster split preview"};
  std::int64_t shards = 0;
  std::vector<std::string> topic_keys{}; ///< empty keeps the present ones
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(preview_split, (), (shards, topic_keys))

/// Begins the split, which then goes on by itself. It replies as `show_split`.
struct split_shard {
  static constexpr operation_traits traits{.name = "cluster split",
                                           .changes = true};
  std::int64_t shards = 0;
  std::vector<std::string> topic_keys{}; ///< as in `preview_split`
  operation_result run(const operation_context& context) const;
  std::string log_text() const;
};
BOOST_DESCRIBE_STRUCT(split_shard, (), (shards, topic_keys))

/// One node's part of `server::split_readiness`.
struct show_split_readiness {
  static constexpr operation_traits traits{.name = "node split readiness"};
  std::uint16_t shards = 0;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(show_split_readiness, (), (shards))

/// The progress as a sentence, or nothing unless a split is running.
std::string describe_running_split(server::broker& broker);

} // namespace troupe::admin::ops
