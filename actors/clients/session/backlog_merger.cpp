#include "actors/clients/session/backlog_merger.hpp"

#include "actors/observation/waiting_messages.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::actors {

backlog_merger::~backlog_merger() {
  for (auto& one : lanes_)
    for (; !one.messages.empty(); one.messages.pop_front())
      forget(*one.messages.front().message);
}

std::size_t backlog_merger::page_size() const noexcept {
  const auto share =
    std::min(queue_.messages / 4, queue_.messages * 4 / positions_.size());
  return std::clamp<std::size_t>(share, 16, 1'000);
}

std::size_t backlog_merger::lane_bytes_max() const noexcept {
  constexpr std::size_t without_limit = std::size_t{16} << 20;
  return (queue_.bytes == 0 ? without_limit : queue_.bytes) / positions_.size();
}

backlog_merger::lane* backlog_merger::find(std::uint16_t shard) noexcept {
  for (auto& one : lanes_)
    if (one.shard == shard)
      return &one;
  return nullptr;
}

// The next page is asked for early, because an empty lane stops all others.
bool backlog_merger::wants_page(std::uint16_t shard) noexcept {
  const auto* one = find(shard);
  return one == nullptr
         || (one->messages.size() < page_size() / 2
             && one->bytes < lane_bytes_max() / 4);
}

backlog_merger::lane& backlog_merger::lane_for(const protocol::outbound& x) {
  oldest_ = nullptr;
  if (auto* known = find(x.position.shard))
    return *known;
  return lanes_.emplace_back(lane{x.position.shard, x.message->accepted_at()});
}

void backlog_merger::push(lane& to, protocol::outbound&& x) {
  const auto& message = *to.messages.push_back(std::move(x)).message;
  to.bytes += message.memory();
  bytes_ += message.memory();
  count_waiting(numbers_, message, 1);
}

void backlog_merger::forget(const protocol::message& x) noexcept {
  bytes_ -= x.memory();
  count_waiting(numbers_, x, -1);
}

void backlog_merger::add_page(shard::fetched_page& page) {
  auto& progress = positions_.track(page.shard);
  if (!page.messages.empty()) {
    auto& to = lane_for(page.messages.front());
    const auto bytes_max = lane_bytes_max();
    for (auto& x : page.messages) {
      if (to.bytes > bytes_max) // The rest stays in the shard.
        return progress.end_fetch(false);
      progress.stage(x.position.sequence);
      push(to, std::move(x));
    }
  }
  if (progress.has_staged())
    progress.stage(page.up_to);
  else
    progress.accept(page.up_to);
  progress.end_fetch(page.complete);
}

bool backlog_merger::add_live(protocol::outbound&& copy) {
  auto& progress = positions_.track(copy.position.shard);
  assert(!progress.has_unread());
  auto& to = lane_for(copy);
  if (to.messages.size() >= 2 * page_size() || to.bytes > lane_bytes_max())
    return false;
  progress.stage(copy.position.sequence);
  push(to, std::move(copy));
  return true;
}

const protocol::outbound* backlog_merger::next(std::uint64_t split) noexcept {
  if (lanes_.empty()
      || (lanes_.size() != positions_.size() && positions_.awaits_page()))
    return nullptr;
  oldest_ = split != 0 ? find(0) : nullptr;
  if (oldest_ == nullptr || oldest_->messages.front().position.sequence > split)
    oldest_ = &*std::min_element(
      lanes_.begin(), lanes_.end(),
      [](const lane& a, const lane& b) { return a.first_at < b.first_at; });
  return &oldest_->messages.front();
}

protocol::outbound backlog_merger::take() {
  assert(oldest_ != nullptr);
  auto& from = *std::exchange(oldest_, nullptr);
  auto taken = std::move(from.messages.front());
  from.messages.pop_front();
  from.bytes -= taken.message->memory();
  forget(*taken.message);
  auto& progress = positions_.track(from.shard);
  if (from.messages.empty()) {
    progress.accept_staged();
    lanes_.erase(lanes_.begin() + (&from - lanes_.data()));
  } else {
    progress.accept(taken.position.sequence);
    from.first_at = from.messages.front().message->accepted_at();
  }
  return taken;
}

} // namespace troupe::actors
