#include "cluster/members/lives.hpp"

#include "base/secrets.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// More than that between two ticks is this node's own pause, in which it would
/// have heard nobody.
constexpr std::chrono::milliseconds longest_tick{500};

} // namespace

void lives::ended(shard::node_life before) {
  auto& known = all_[shard::node_of(before)].ended_before;
  if (!shard::is_before(before, known))
    known = before;
}

std::vector<shard::node_life>
lives::tick(time_point now, bool leads,
            const std::vector<shard::node_life>& begun) {
  const auto passed =
    ticked_ ? std::clamp<std::chrono::nanoseconds>(
                now - *ticked_, std::chrono::nanoseconds{0}, longest_tick)
            : std::chrono::nanoseconds{0};
  ticked_ = now;
  std::vector<shard::node_life> over;
  for (const auto life : begun) {
    auto& its = all_[shard::node_of(life)];
    const bool counts = !std::exchange(its.just_heard, false) && leads;
    its.silent = counts ? its.silent + passed : std::chrono::nanoseconds{0};
    if (leads
        && (shard::is_before(life, its.ended_before) || its.silent > span_))
      over.push_back(life);
  }
  return over;
}

std::string ended_key(std::uint32_t node) {
  return std::string{ended_prefix} + std::to_string(node);
}

std::string ended_value(shard::node_life before) {
  return std::to_string(static_cast<std::uint32_t>(before));
}

std::optional<shard::node_life> read_ended(std::string_view value) {
  const shard::node_life life{base::to_number(value).value_or(0)};
  return shard::node_of(life) != 0 ? std::optional{life} : std::nullopt;
}

} // namespace troupe::cluster::members
