#pragma once
// The features of what a session's record owes its client. Only sources include
// this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// Checkpoints that refer to the record, that come with QoS 2 states, and that
/// have unfinished reads of retained messages.
inline constexpr feature exact_checkpoints{"exact checkpoints", 11};
/// A session's record has the topics that its unfinished reads have to skip.
inline constexpr feature stored_passed_topics{"passed topics", 12};

} // namespace troupe::base::features
