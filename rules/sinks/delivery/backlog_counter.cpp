#include "rules/sinks/delivery/backlog_counter.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::rules::sinks {

std::uint64_t counted_ranges::first_gap(std::uint64_t position) {
  ranges_.erase(ranges_.begin(), ranges_.lower_bound(position));
  for (const auto& [after, known] : ranges_) {
    if (after != position)
      break;
    position = known.up_to;
  }
  return position;
}

void counted_ranges::add(std::uint64_t after, const shard_port::page& found) {
  auto up_to = found.up_to;
  // A range that the page covers only in part stays, and ends the new one.
  auto next = ranges_.upper_bound(after);
  while (next != ranges_.end() && next->second.up_to <= up_to)
    next = ranges_.erase(next);
  if (next != ranges_.end())
    up_to = std::min(up_to, next->first);
  if (up_to <= after)
    return;
  const auto count = static_cast<std::uint64_t>(
    std::ranges::count_if(found.messages, [up_to](const auto& one) {
      return one.position.sequence <= up_to;
    }));
  // A backlog that grows slowly must not need a range for each message.
  constexpr std::uint64_t small_range = 100;
  auto* previous = next == ranges_.begin() ? nullptr : &std::prev(next)->second;
  if (previous != nullptr && previous->up_to == after
      && (count == 0 || previous->messages + count <= small_range))
    *previous = {up_to, previous->messages + count};
  else
    ranges_[after] = {up_to, count};
}

std::uint64_t counted_ranges::count_after(std::uint64_t position) const {
  std::uint64_t sum = 0;
  for (auto at = ranges_.lower_bound(position); at != ranges_.end(); ++at)
    sum += at->second.messages;
  return sum;
}

void backlog_counter::follow(const std::string& sink, std::string holder,
                             std::shared_ptr<sink_inbox> inbox) {
  const auto log_failure = [this](const std::string& what) {
    port_.log(true, "rules", "counting a backlog has failed: " + what);
  };
  task_.start({.name = "backlog counts", .on_error = log_failure},
              [this] { return step(); });
  const std::lock_guard lock(mutex_);
  if (const auto known = subjects_.find(sink);
      known != subjects_.end() && known->second->inbox == inbox)
    return;
  std::vector<shard_count> shards(inbox->shards());
  if (subjects_.empty())
    task_.wake();
  subjects_[sink] = std::make_shared<subject>(
    subject{std::move(holder), std::move(inbox), std::move(shards)});
}

void backlog_counter::forget(const std::string& sink) {
  const std::lock_guard lock(mutex_);
  subjects_.erase(sink);
}

std::uint64_t backlog_counter::unread(const std::string& sink) const {
  const std::lock_guard lock(mutex_);
  const auto found = subjects_.find(sink);
  if (found == subjects_.end())
    return 0;
  const auto& of = *found->second;
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < of.shards.size(); ++i) {
    const auto shard = static_cast<std::uint16_t>(i);
    if (!port_.leads(shard))
      continue;
    const auto& count = of.shards[i];
    // Under load, the reactors' notes may be ahead of the count.
    sum += std::max(count.ranges.count_after(of.inbox->position(shard)),
                    count.is_complete ? 0 : of.inbox->noted(shard));
  }
  return sum;
}

base::background_task::duration backlog_counter::step() {
  constexpr int pause_factor = 3;
  constexpr std::chrono::milliseconds interval{500};
  std::unique_lock lock(mutex_);
  const auto subjects = subjects_;
  lock.unlock();
  if (subjects.empty())
    return base::background_task::until_woken;
  const auto start = clock::now();
  bool has_more = false;
  for (const auto& entry : subjects)
    for (std::size_t i = 0; i < entry.second->shards.size(); ++i)
      has_more |= count_page(*entry.second, static_cast<std::uint16_t>(i));
  const auto pause = pause_factor * (clock::now() - start);
  return has_more ? pause : std::max<clock::duration>(pause, interval);
}

bool backlog_counter::count_page(subject& of, std::uint16_t shard) {
  constexpr std::size_t page_size = 1'000;
  constexpr std::chrono::seconds recount_interval{10};
  std::unique_lock lock(mutex_);
  auto& count = of.shards[shard];
  if (shard >= port_.shards() || !port_.leads(shard)
      || task_.stop_token().stop_requested()) {
    count = {};
    return false;
  }
  const auto position = of.inbox->position(shard);
  const bool has_changed = of.inbox->take_arrivals(shard)
                           || position != count.position || !count.is_complete;
  if (!has_changed)
    return false;
  count.position = position;
  shard_port::place from{shard, count.ranges.first_gap(position)};
  // Limits may have deleted the oldest messages.
  if (const auto now = clock::now(); now >= count.recount_at) {
    count.recount_at = now + recount_interval;
    from.after = position;
  }
  lock.unlock();
  const auto pages =
    port_.read(of.holder, {&from, 1}, page_size, task_.stop_token());
  lock.lock();
  count.is_complete = !pages.empty() && pages.front().complete;
  if (pages.empty())
    return false;
  count.ranges.add(from.after, pages.front());
  return !count.is_complete;
}

} // namespace troupe::rules::sinks
