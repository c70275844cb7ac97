#include "actors/tenants/tenant_state.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void tenant_state::configure(const std::optional<tenant_limits>& limits,
                             time_point now) {
  const std::lock_guard lock(mutex_);
  if (!limits) {
    incarnation_ = 0;
    return;
  }
  if (!is_active()) {
    static std::atomic<std::uint64_t> last_incarnation{0};
    for (auto& line : counters_) // They may be those of a deleted tenant.
      for (auto& value : line.values)
        value = 0;
    incarnation_ = ++last_incarnation;
  }
  max_sessions_ = limits->max_sessions;
  const bool rates_change =
    messages_.rate() != limits->messages || bytes_.rate() != limits->bytes;
  // A new rate begins with a full bucket, without the debt of the old one.
  if (messages_.rate() != limits->messages)
    messages_ = {limits->messages, now};
  if (bytes_.rate() != limits->bytes)
    bytes_ = {limits->bytes, now};
  has_rates_ = limits->messages.limits() || limits->bytes.limits();
  if (rates_change)
    ++rates_revision_;
}

tenant_state::time_point tenant_state::charge(std::uint64_t messages,
                                              std::uint64_t bytes,
                                              time_point now) {
  if (!has_rates_.load(std::memory_order_relaxed))
    return now;
  const std::lock_guard lock(mutex_);
  // A message that is larger than the bucket waits for a full bucket, and those
  // behind it wait for the rest.
  const auto ready =
    std::max(messages_.ready_at(messages, now), bytes_.ready_at(bytes, now));
  messages_.charge(messages, now);
  bytes_.charge(bytes, now);
  return ready;
}

tenant_state::time_point tenant_state::charge_if_ready(std::uint64_t messages,
                                                       std::uint64_t bytes,
                                                       time_point now) {
  const std::lock_guard lock(mutex_);
  const auto ready =
    std::max(messages_.ready_at(1, now), bytes_.ready_at(1, now));
  if (ready <= now) {
    messages_.charge(messages, now);
    bytes_.charge(bytes, now);
  }
  return ready;
}

void tenant_state::add_sessions(std::int64_t change) {
  const std::lock_guard lock(mutex_);
  sessions_ += change;
}

tenant_stats tenant_state::stats() const {
  tenant_stats made{name_};
  for (const auto& line : counters_)
    for (std::size_t i = 0; i < made.counters.size(); ++i)
      made.counters[i] += line.values[i].load(std::memory_order_relaxed);
  const std::lock_guard lock(mutex_);
  made.sessions = static_cast<std::uint64_t>(sessions_);
  made.connections = static_cast<std::uint64_t>(connections_);
  made.max_sessions = max_sessions_;
  return made;
}

tenant_member::room tenant_member::reserve_session() {
  auto& of = *tenant_;
  const std::lock_guard lock(of.mutex_);
  if (room_ == room::reserved)
    return room_;
  if (!of.max_sessions_)
    return room_ = room::unlimited;
  if (static_cast<std::uint64_t>(of.sessions_ + of.reserved_)
      >= *of.max_sessions_)
    return room_ = room::none;
  ++of.reserved_;
  return room_ = room::reserved;
}

void tenant_member::reserve_freed_place() {
  const std::lock_guard lock(tenant_->mutex_);
  if (std::exchange(room_, room::reserved) != room::reserved)
    ++tenant_->reserved_;
}

void tenant_member::give_place_up() {
  const std::lock_guard lock(tenant_->mutex_);
  if (std::exchange(room_, room::none) == room::reserved)
    --tenant_->reserved_;
}

void tenant_member::connect(bool is_stored) {
  auto& of = *tenant_;
  const std::lock_guard lock(of.mutex_);
  if (std::exchange(room_, room::unlimited) == room::reserved)
    --of.reserved_;
  is_connected_ = true;
  ++of.connections_;
  counts_session_ = !is_stored;
  if (counts_session_)
    ++of.sessions_;
}

tenant_state::time_point
tenant_member::publish_due(std::size_t bytes, tenant_state::time_point now) {
  if (!publish_due_ || waits_for_old_rate()) {
    rates_revision_ = tenant_->rates_revision_.load();
    publish_due_ = tenant_->charge(1, bytes, now);
  }
  return *publish_due_;
}

void tenant_member::leave() {
  auto& of = *tenant_;
  const std::lock_guard lock(of.mutex_);
  if (std::exchange(room_, room::unlimited) == room::reserved)
    --of.reserved_;
  if (std::exchange(is_connected_, false))
    --of.connections_;
  if (std::exchange(counts_session_, false))
    --of.sessions_;
}

} // namespace troupe::actors
