#pragma once
// The features that keep a shard's background work small. Only sources include
// this header.

#include "base/cluster_version.hpp"

namespace troupe::base::features {

/// `page_row::filter` and `filter_row::listed_holders`.
inline constexpr feature keyed_sweeps{"sweeps that read by key", 13};
/// `session_row::early_timer` and `device_presence::early_timer_ms`.
inline constexpr feature lasting_timers{"timers that outlast a return", 13};
/// A checkpoint that only moves a cursor leaves the session's row as it is.
inline constexpr feature bare_cursors{"cursors outside of sessions", 13};

} // namespace troupe::base::features
