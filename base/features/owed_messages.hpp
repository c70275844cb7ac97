#pragma once
// The features of what a session's record owes its client. Only sources include
// this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// Checkpoints that refer to the record, that come with QoS 2 states, and that
/// have unfinished reads of retained messages.
inline constexpr feature exact_checkpoints{"exact checkpoints", 11};

} // namespace troupe::base::features
