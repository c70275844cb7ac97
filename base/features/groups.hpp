#pragma once
// The features of shared groups and of poison messages. Only sources include
// this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature group_windows{"waiting for a full member", 10};
inline constexpr feature group_queues{"shared groups as work queues", 11};
inline constexpr feature poison_messages{"setting a poison message aside", 10};
inline constexpr feature group_grace{"keeping a group for its members", 11};
inline constexpr feature group_counts{"counting a group's backlog", 11};
inline constexpr feature group_prefetch{"less prefetch for slow members", 12};
inline constexpr feature group_key_gates{"a gate for each key of a group", 13};

} // namespace troupe::base::features
