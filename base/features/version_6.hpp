#pragma once
// The features of cluster version 6. Only sources include this header.

#include "base/replayed_features.hpp"

namespace troupe::base::features {

inline constexpr feature remote_queries{"a query in the feed", 6};
inline constexpr feature edge_nodes{"an edge node", 6};
inline constexpr feature placement{"placing replicas", 6};
inline constexpr feature unlogged_publications{"publishing without the log", 6};
inline constexpr feature early_claims{"granting claims early", 6};

} // namespace troupe::base::features
