#include "actors/observation/overload_rules.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// Of the bound, where connections are refused: slowing publishers down was
/// not enough.
constexpr double refuse_part = 1.5;
/// Of where a step was taken, where it is left.
constexpr double leave_part = 0.8;
/// Of the bound, what the queues may use while the process is short of memory.
constexpr double short_part = 0.125;

} // namespace

std::uint64_t charged_queue_bytes(std::uint64_t bytes, std::uint64_t copies,
                                  std::uint64_t connections,
                                  const overload_options& how) noexcept {
  const auto places = std::min(copies, connections * 1'000);
  return bytes
         - std::min({bytes, places * queue_place_bytes, how.free_places_bytes});
}

bool overload_rules::are_queues_full(const figures& now,
                                     const overload_options& how,
                                     bool already) noexcept {
  return static_cast<double>(now.queued)
         > static_cast<double>(how.node_bytes)
             * (now.memory_high ? short_part : 1.0)
             * (already ? leave_part : 1.0);
}

const overload_rules::verdict&
overload_rules::look(const figures& now) noexcept {
  if (!how_.enable)
    return last_ = {};
  const auto bound = static_cast<double>(how_.node_bytes);
  const auto above = [&](std::uint64_t bytes, double part, bool already) {
    return static_cast<double>(bytes)
           > bound * part * (already ? leave_part : 1.0);
  };
  const auto all = now.uncommitted + now.queued + now.unsent;
  // Slow subscribers must not stop the other clients. Their queues count only
  // if they grow faster than their sessions can be ended.
  const auto pressing = all - std::min(now.queued, how_.node_bytes);
  verdict next;
  next.memory_high = now.memory_high;
  const auto step = [&](overload_level to, std::uint64_t bytes, double part) {
    if (above(bytes, part, last_.level >= to))
      next.level = to;
  };
  step(overload_level::shedding, all, how_.shed_part);
  step(overload_level::slowing, pressing, 1);
  step(overload_level::refusing, pressing, refuse_part);
  if (now.memory_high)
    next.level = overload_level::refusing;
  return last_ = next;
}

} // namespace troupe::actors
