#pragma once
// How much memory the messages take that wait in queues.

#include "actors/observation/metrics.hpp"
#include "actors/observation/overload_rules.hpp"
#include "protocol/message.hpp"

#include <cassert>
#include <cstdint>

namespace troupe::actors {

static_assert(sizeof(protocol::outbound) <= queue_place_bytes);

/// Counts a copy that enters or leaves a queue. The message's own memory counts
/// once, in however many queues of the node it waits, so only the sum of all
/// reactors' `numbers` has a meaning.
/// @param change  1 or -1.
inline void count_waiting(metrics& numbers, const protocol::message& message,
                          std::int32_t change) noexcept {
  const auto queues = message.count_queues(change);
  assert(queues >= 0);
  const bool is_only = queues == (change > 0 ? 1 : 0);
  const auto bytes = queue_place_bytes + (is_only ? message.memory() : 0);
  count(numbers.queued_bytes, change * static_cast<std::int64_t>(bytes));
  count(numbers.queued_copies, std::int64_t{change});
}

} // namespace troupe::actors
