#pragma once
// The bits of rules and hooks among the `observers` of a reactor.

#include "actors/routing/rule_event.hpp"
#include "actors/runtime/event_loop.hpp"
#include "auth/hooks/hook_point.hpp"

namespace troupe::actors {

// The lower half has a bit for each event that rules want, and the upper half
// one for each hook.
static_assert(rule_event_count <= 32 && auth::hooks::hook_point_count < 32);
inline constexpr observers by_rules = 0xFFFF'FFFF;
inline constexpr observers by_hooks = ~(by_rules | by_traces);

constexpr observers observer(rule_event event) noexcept {
  return bit_of(event);
}
constexpr observers observers_of(auth::hooks::hook_points points) noexcept {
  return observers{points} << 32U;
}
constexpr observers observer(auth::hooks::hook_point point) noexcept {
  return observers_of(auth::hooks::mask_of(point));
}

} // namespace troupe::actors
