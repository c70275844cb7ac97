#include "actors/runtime/hop_clock.hpp"

#include "actors/runtime/event_loop.hpp"
#include "shard/command.hpp"

#include <algorithm>

namespace troupe::actors {

void hop_clock::begin(time_point turn) noexcept {
  received_.turn = turn;
  const auto exact = of_.shared().message_clock.at(turn);
  received_.at = of_.shared().as_stored(exact);
  received_.part = protocol::message::part_of(exact, received_.at);
}

hop_clock::time_point hop_clock::next_acceptance() noexcept {
  const auto read =
    of_.numbers().bytes_received.load(std::memory_order_relaxed);
  accepted_at_ += protocol::time_fraction{1};
  if (std::exchange(bytes_read_, read) != read || accepted_at_ < of_.now())
    accepted_at_ = std::max(accepted_at_, of_.exact_now());
  return accepted_at_;
}

void hop_clock::batches_sent() {
  if (routed_ == 0 && routed_before_.empty())
    return;
  const auto at = of_.exact_now();
  auto& into = of_.numbers().of(hop::routed);
  for (const auto& x : routed_before_)
    into.record(at - x.received, x.count);
  routed_before_.clear();
  if (routed_ != 0)
    into.record(at - of_.now(), std::exchange(routed_, 0));
}

void hop_clock::batches_wait() {
  if (routed_ != 0)
    routed_before_.push_back({of_.now(), of_.now(), std::exchange(routed_, 0)});
}

void hop_clock::wrote(hop_times& what, std::uint64_t end) {
  if (what.empty())
    return;
  // A write takes a few microseconds: what so many take is not seen.
  constexpr std::size_t together = 8;
  what.take(end, [this](auto came, auto taken, std::uint64_t times) {
    written_.push_back({came, taken, times});
  });
  if (++writes_ == together)
    note_written(of_.exact_now());
}

void hop_clock::note_written(time_point at) {
  writes_ = 0;
  auto& numbers = of_.numbers();
  for (const auto& x : written_) {
    numbers.of(hop::written).record(at - x.taken, x.count);
    numbers.of(hop::whole).record(at - x.received, x.count);
  }
  written_.clear();
}

void hop_clock::committed(std::uint16_t shard_number,
                          const shard::log_entry& entry,
                          time_point proposed_at) {
  auto& numbers = of_.numbers();
  auto oldest = proposed_at;
  auto newest = proposed_at; // `proposed_at` may be the start of their turn
  std::uint64_t messages = 0;
  for (const auto& command : entry.commands) {
    const auto* publish = std::get_if<shard::publish_command>(&command);
    if (publish == nullptr || !publish->logged || !publish->message
        || !publish->message->is_live())
      continue;
    const auto arrival = of_.arrival_of(*publish->message);
    numbers.of(hop::proposal).record(proposed_at - arrival);
    oldest = std::min(oldest, arrival);
    newest = std::max(newest, arrival);
    ++messages;
  }
  const auto now = of_.exact_now();
  numbers.of(hop::replication).record(now - newest, messages);
  of_.shared().commit_times[shard_number].store(now - oldest,
                                                std::memory_order_relaxed);
}

void hop_clock::dequeued(time_point arrival,
                         std::uint16_t shard_number) noexcept {
  const auto& commits = of_.shared().commit_times;
  if (shard_number < commits.size())
    arrival += commits[shard_number].load(std::memory_order_relaxed);
  of_.numbers().of(hop::queue).record(of_.now() - arrival);
}

void hop_clock::turn_took(std::chrono::steady_clock::duration length) {
  of_.numbers().of(hop::turn).record(length);
  for (const auto& x : acknowledged_)
    of_.numbers()
      .of(hop::acknowledged)
      .record(of_.now() + length - x.received, x.count);
  acknowledged_.clear();
  if (!written_.empty())
    note_written(of_.now() + length);
}

} // namespace troupe::actors
