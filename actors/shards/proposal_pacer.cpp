#include "actors/shards/proposal_pacer.hpp"

#include "actors/shards/deferrable_publish.hpp"
#include "devices/changes.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Under load, commits are slow and a shard's next entry is sure to come, so
/// deferred commands wait this much longer for it.
constexpr std::chrono::milliseconds deferral_extension{80};
/// Each shard of a fleet gets few entries from one node.
constexpr std::chrono::milliseconds fleet_deferral_extension{230};
constexpr int skipped_rounds_max = 2;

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

// A single client can have two entries in flight: one that it waits for, and
// one with its deferred commands.
proposal_pacer::proposal_pacer(std::size_t shards, std::size_t reactors,
                               std::chrono::milliseconds batch_interval)
  : shards_(shards),
    loaded_from_(std::clamp<std::size_t>(shards / reactors / 4, 2, 4)),
    batch_interval_(batch_interval) {}

proposal_pacer::time_point
proposal_pacer::batch_after(time_point at) const noexcept {
  const auto past = (at.time_since_epoch() + wall_offset_) % batch_interval_;
  return at + (batch_interval_ - past) % batch_interval_;
}

bool proposal_pacer::begin_batch(time_point now) noexcept {
  if (!batches(now) || now < next_batch_at_)
    return false;
  next_batch_at_ = batch_after(now + batch_interval_ / 2);
  // While the last round is under way, another one would only split the work.
  if (in_flight_ >= loaded_from_
      && now - last_batch_at_
           < (skipped_rounds_max + 1) * batch_interval_ - batch_interval_ / 2)
    return false;
  last_batch_at_ = now;
  open_iterations_ =
    2; // what the first one reads reaches its shard in the next
  return true;
}

bool proposal_pacer::round_may_begin(time_point now) const noexcept {
  if (batches(now))
    return open_iterations_ != 0;
  return round_is_open_ || in_flight_ < loaded_from_ || now >= next_round_at_;
}

bool proposal_pacer::join_round(std::uint16_t shard, time_point now) {
  if (round_may_begin(now))
    return true;
  if (!std::exchange(shards_[shard].awaits_round, true))
    next_round_.push_back(shard);
  return false;
}

bool proposal_pacer::may_relay(std::uint16_t shard, time_point now) {
  return !batches(now) || join_round(shard, now);
}

bool proposal_pacer::may_propose(std::uint16_t shard, proposal_urgency urgency,
                                 time_point now) {
  auto& state = shards_[shard];
  if (urgency == proposal_urgency::deferrable) {
    if (state.deferred_until == time_point::max()) {
      state.deferred_until = now + defer_max;
      deferrals_.push_back({state.deferred_until, shard});
    }
    if (now < state.deferred_until)
      return false;
    const auto extension = batches(now) ? fleet_deferral_extension
                           : in_flight_ >= loaded_from_
                             ? deferral_extension
                             : std::chrono::milliseconds{0};
    if (now < state.deferred_until + extension) {
      const auto is_pending = [&](const deferral& x) {
        return x.shard == shard && x.until > now;
      };
      if (std::none_of(deferrals_.begin(), deferrals_.end(), is_pending))
        deferrals_.push_back({now + defer_max, shard});
      return false;
    }
  }
  return urgency == proposal_urgency::immediate || join_round(shard, now);
}

void proposal_pacer::proposed(std::uint16_t shard, time_point now) {
  auto& state = shards_[shard];
  state.deferred_until = time_point::max();
  if (!std::exchange(state.in_flight, true))
    ++in_flight_;
  if (!std::exchange(round_is_open_, true))
    next_round_at_ = now + round_interval;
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
  for (; !deferrals_.empty(); deferrals_.pop_front()) {
    const auto oldest = deferrals_.front();
    if (shards_[oldest.shard].deferred_until > oldest.until)
      continue; // the commands have left with another entry
    if (now < oldest.until)
      break;
    due.push_back(oldest.shard);
  }
  for (; !wake_ups_.empty() && wake_ups_.front().until <= now;
       wake_ups_.pop_front())
    due.push_back(wake_ups_.front().shard);
  return due;
}

proposal_pacer::time_point
proposal_pacer::next_deadline(time_point now) const noexcept {
  const auto woken =
    wake_ups_.empty() ? time_point::max() : wake_ups_.front().until;
  if (batches(now)) // deferred commands wait for a round too
    return std::min(woken, std::max(next_batch_at_, now));
  const auto deferred =
    deferrals_.empty() ? woken : std::min(woken, deferrals_.front().until);
  return next_round_.empty() ? deferred : std::min(deferred, next_round_at_);
}

} // namespace troupe::actors
