#pragma once
// The observers of a reactor's events in one word, so that an event to which
// nobody listens costs one test.

#include "actors/routing/rule_event.hpp"
#include "auth/hooks/hook_point.hpp"

#include <cstdint>

namespace troupe::actors {

/// The lower half has a bit for each event that rules want. The upper half has
/// one for each hook, and its highest bit says that a trace is running.
using observers = std::uint64_t;
static_assert(rule_event_count <= 32 && auth::hooks::hook_point_count < 32);

inline constexpr observers by_rules = 0xFFFF'FFFF;
inline constexpr observers by_traces = observers{1} << 63U;
inline constexpr observers by_hooks = ~(by_rules | by_traces);

constexpr observers observer(rule_event event) noexcept {
  return bit_of(event);
}
constexpr observers observer(auth::hooks::hook_point point) noexcept {
  return observers{auth::hooks::mask_of(point)} << 32U;
}

constexpr observers with_rules(observers all, rule_events events) noexcept {
  return (all & ~by_rules) | events;
}
constexpr observers with_hooks(observers all,
                               auth::hooks::hook_points points) noexcept {
  return (all & ~by_hooks) | observers{points} << 32U;
}
constexpr observers with_traces(observers all, bool is_tracing) noexcept {
  return is_tracing ? all | by_traces : all & ~by_traces;
}

} // namespace troupe::actors
