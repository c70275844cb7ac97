#pragma once
// The number of due timers that a shard reads before time passes.

#include "shard/state/row_reads.hpp"
#include "shard/state/timer_window.hpp"

namespace troupe::shard {

/// Later timers move up into a batch when earlier ones are removed. Each timer
/// of a session may remove its other two, and the end of a node in the same
/// entry removes one for each owner of a page. With this many timers and their
/// rows in memory, all replicas fire the same batch.
inline constexpr std::size_t timer_lookahead =
  3 * timer_window::batch + row_wants::owned_at_once;

} // namespace troupe::shard
