#include "actors/routing/metadata/skipped_downtime.hpp"

#include "actors/routing/origins.hpp"
#include "actors/routing/routing_shared.hpp"
#include "protocol/origin.hpp"

#include <algorithm>
#include <sstream>

namespace troupe::actors {

void skipped_downtime::watch() {
  for (const auto key : {shard::clock_history::record_key, record_key})
    node_.records.watch(
      std::string{key},
      [this](const std::string& name, const record_board::record* now) {
        update(name, now != nullptr ? now->value : std::string{});
      });
}

void skipped_downtime::update(std::string_view key, const std::string& value) {
  const std::lock_guard lock(mutex_);
  if (key == record_key) {
    std::int64_t resumed_ms = 0;
    if (std::istringstream in{value}; !(in >> resumed_ms >> lead_ms_))
      lead_ms_ = 0;
    resumed_ms_ = resumed_ms;
  } else {
    history_ = shard::clock_history{value};
  }
  is_active_ = lead_ms_ > 0 && history_.lead() > 0;
}

std::chrono::milliseconds
skipped_downtime::skipped_since(const protocol::message& x) const {
  const auto accepted_ms =
    shard_ms(node_, x.received_at())
    - static_cast<std::int64_t>(protocol::decode_origin(x.origin()).delayed_ms);
  if (accepted_ms >= resumed_ms_.load())
    return {};
  const std::lock_guard lock(mutex_);
  const auto position =
    static_cast<std::uint64_t>(std::max<std::int64_t>(accepted_ms, 0)) * 1'000;
  // A clock that was behind the shards' time was wrong, and proves no age.
  const auto lead_then_ms = static_cast<std::int64_t>(
    (std::max(history_.time_of(position), position) - position) / 1'000);
  const auto lead_now_ms = std::min(lead_ms_, history_.lead() / 1'000);
  return std::chrono::milliseconds{std::clamp<std::int64_t>(
    lead_now_ms - lead_then_ms, 0, shard::time_base::reach.count())};
}

} // namespace troupe::actors
