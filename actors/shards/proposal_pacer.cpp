#include "actors/shards/proposal_pacer.hpp"

#include "actors/routing/deferrable_publish.hpp"
#include "devices/changes.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Under load, commits are slow and a shard's next entry is sure to come, so
/// deferred commands wait longer for it.
constexpr std::chrono::milliseconds loaded_defer_max{100};
constexpr std::size_t loaded_from_shards = 4;
/// Each shard of a fleet gets few entries from one node.
constexpr std::chrono::milliseconds fleet_defer_max{250};
/// Entries in flight are spread evenly, so many over a shard's base.
constexpr int entries_per_base = 4;

/// Whether the command only records what has happened, and nobody waits for it.
bool is_unawaited_report(const shard::command& command) {
  const auto* device = std::get_if<shard::device_command>(&command);
  return device != nullptr && !device->who
         && (std::holds_alternative<devices::report_receipts>(
               device->change->what)
             || std::holds_alternative<devices::note_events>(
               device->change->what));
}

bool is_deferrable(const shard::command& command, proposal_waiters waiters) {
  if (const auto* publish = std::get_if<shard::publish_command>(&command))
    return is_deferrable_publish(*publish);
  if (const auto* presence = std::get_if<shard::presence_command>(&command))
    return presence->deferrable;
  if (const auto* release = std::get_if<shard::release_command>(&command))
    return release->deferrable && !waiters.claim;
  if (const auto* forward = std::get_if<shard::forward_command>(&command))
    return std::holds_alternative<shard::advance_command>(forward->what->what)
           || is_unawaited_report(forward->what->what);
  if (std::holds_alternative<shard::forwarded_command>(command))
    return !waiters.connack;
  if (const auto* done = std::get_if<shard::group_done_command>(&command))
    return !done->who && !waiters.leases;
  return std::holds_alternative<shard::advance_command>(command)
         || std::holds_alternative<shard::group_cursor_command>(command)
         || std::holds_alternative<shard::checkpoint_command>(command)
         || std::holds_alternative<shard::settled_command>(command)
         || is_unawaited_report(command);
}

} // namespace

proposal_urgency urgency_of(std::span<const shard::command> commands,
                            proposal_waiters waiters, std::size_t batch_max) {
  if (commands.size() >= batch_max)
    return proposal_urgency::immediate;
  bool is_logged = false;
  bool is_awaited = false;
  for (const auto& command : commands) {
    is_logged = is_logged || shard::needs_log(command);
    is_awaited = is_awaited || !is_deferrable(command, waiters);
    if (is_logged && is_awaited)
      return proposal_urgency::awaited;
  }
  return is_logged ? proposal_urgency::deferrable : proposal_urgency::immediate;
}

proposal_pacer::proposal_pacer(std::size_t shards,
                               std::chrono::milliseconds batch_interval)
  : shards_(shards),
    batch_interval_(batch_interval),
    times_(shards, 8 * batch_interval) {}

bool proposal_pacer::round_may_begin(time_point now) const noexcept {
  return round_is_open_ || in_flight_ == 0 || now >= next_round_at_;
}

bool proposal_pacer::waits_until(std::uint16_t shard, time_point at,
                                 time_point now) noexcept {
  if (now >= at)
    return false;
  shards_[shard].due_at = std::min(shards_[shard].due_at, at);
  due_at_ = std::min(due_at_, at);
  return true;
}

// No answer follows a message at QoS 0, so only a clock can gather those.
bool proposal_pacer::may_relay(std::uint16_t shard, time_point now) {
  auto& at = shards_[shard].relay_at;
  at = std::min(at, relayed_at_ + batch_interval_);
  if (messages_.sees_fleet(now) && now != relayed_at_
      && waits_until(shard, at, now))
    return false;
  at = time_point::max();
  relayed_at_ = now;
  return true;
}

proposal_pacer::time_point
proposal_pacer::end_of_deferral(time_point since,
                                time_point now) const noexcept {
  if (serves_fleet(now)) { // The shards share their wake-ups and their round.
    const auto latest = since + fleet_defer_max;
    return latest - latest.time_since_epoch() % (fleet_defer_max / 5);
  }
  const bool is_extended =
    now >= since + defer_max && in_flight_ >= loaded_from_shards;
  return is_extended ? std::min(now + defer_max, since + loaded_defer_max)
                     : since + defer_max;
}

bool proposal_pacer::may_propose(std::uint16_t shard, proposal_urgency urgency,
                                 time_point now) {
  auto& state = shards_[shard];
  if (urgency == proposal_urgency::deferrable) {
    state.deferred_since = std::min(state.deferred_since, now);
    if (state.in_flight
        || waits_until(shard, end_of_deferral(state.deferred_since, now), now))
      return false;
  }
  // Behind a slow commit, requests gather only as long as entries queue.
  const auto distance = std::max(
    times_.base(shard) / entries_per_base,
    times_.is_slow(shard) ? std::min(times_.queueing(), batch_interval_)
                          : std::chrono::nanoseconds{0});
  if (state.in_flight && waits_until(shard, state.proposed_at + distance, now))
    return false;
  if (urgency == proposal_urgency::immediate || round_may_begin(now))
    return true;
  if (!std::exchange(state.awaits_round, true))
    next_round_.push_back(shard);
  return false;
}

bool proposal_pacer::pipelines(std::uint16_t shard) const noexcept {
  return times_.is_slow(shard) || 2 * times_.queueing() <= times_.base(shard);
}

bool proposal_pacer::is_processor_bound(std::uint16_t shard) const noexcept {
  return !times_.is_slow(shard) || 2 * times_.queueing() > times_.base(shard);
}

void proposal_pacer::committed(std::uint16_t shard, time_point proposed_at,
                               time_point now) noexcept {
  times_.add(shard, now - proposed_at, now);
}

void proposal_pacer::proposed(std::uint16_t shard, time_point now) {
  auto& state = shards_[shard];
  state.deferred_since = time_point::max();
  state.proposed_at = now;
  if (!std::exchange(state.in_flight, true))
    ++in_flight_;
  if (!std::exchange(round_is_open_, true))
    next_round_at_ = now + std::min(times_.queueing(), batch_interval_);
}

void proposal_pacer::finished(std::uint16_t shard) noexcept {
  if (std::exchange(shards_[shard].in_flight, false))
    --in_flight_;
}

std::vector<std::uint16_t> proposal_pacer::take_due(time_point now) {
  std::vector<std::uint16_t> due;
  if (!next_round_.empty() && round_may_begin(now)) {
    due.swap(next_round_);
    for (const auto shard : due)
      shards_[shard].awaits_round = false;
  }
  if (now >= due_at_) {
    due_at_ = time_point::max();
    for (std::uint16_t shard = 0; auto& state : shards_) {
      if (state.due_at != time_point::max() && now >= state.due_at) {
        state.due_at = time_point::max();
        due.push_back(shard);
      }
      due_at_ = std::min(due_at_, state.due_at);
      ++shard;
    }
  }
  for (; !wake_ups_.empty() && wake_ups_.front().at <= now;
       wake_ups_.pop_front())
    due.push_back(wake_ups_.front().shard);
  return due;
}

proposal_pacer::time_point proposal_pacer::next_deadline() const noexcept {
  const auto due =
    wake_ups_.empty() ? due_at_ : std::min(due_at_, wake_ups_.front().at);
  return next_round_.empty() ? due : std::min(due, next_round_at_);
}

} // namespace troupe::actors
