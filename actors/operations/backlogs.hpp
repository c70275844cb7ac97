#pragma once
// The shared groups and the largest backlogs of all shards together.

#include "actors/routing/shard_queries.hpp"

#include <vector>

namespace troupe::actors {

struct shared_state;

// These block, so they are not for reactors.

/// By share name, then by filter.
base::result<std::vector<group_summary>>
find_groups(shared_state& node,
            const query_options& options = {freshness::current_or_isolated},
            bool with_ages = false);

struct backlog_list {
  std::vector<filter_backlog> rows{};   ///< the largest first
  std::optional<base::error> missing{}; ///< of a shard that is left out
};
backlog_list find_backlogs(shared_state& node, const query_options& options);

} // namespace troupe::actors
