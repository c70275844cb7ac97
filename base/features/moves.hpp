#pragma once
// The features of a move from another broker. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

inline constexpr feature replaced_seeds{"replacing copied retained messages",
                                        13};
inline constexpr feature link_holds{"holding the link's messages", 13};

} // namespace troupe::base::features
