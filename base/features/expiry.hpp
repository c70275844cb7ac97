#pragma once
// The feature of expiry. Only sources include this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// The command `end_idle_command`.
inline constexpr feature idle_sessions{"ending idle sessions", 13};
/// A delayed message that expires gets `origin::delayed_ms` when it is due.
inline constexpr feature noted_delays{"the delay in a message's origin", 13};
/// `stream_definition::unlimited`, and a `stream_floor` without a split.
inline constexpr feature unlimited_streams{"streams without a size limit", 13};

} // namespace troupe::base::features
