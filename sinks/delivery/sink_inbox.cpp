#include "sinks/delivery/sink_inbox.hpp"

#include <algorithm>

namespace troupe::sinks {

void sink_inbox::listen(std::function<void(std::uint16_t)> told) {
  const std::lock_guard lock(mutex_);
  told_ = std::move(told);
}

void sink_inbox::stored(std::uint16_t shard, std::int64_t count) {
  auto& at = shards_[shard];
  at.unread.fetch_add(count, std::memory_order_relaxed);
  if (at.news.load() || at.news.exchange(true))
    return;
  const std::lock_guard lock(mutex_);
  if (told_)
    told_(shard);
}

bool sink_inbox::pass(item&& what) {
  const auto shard = what.shard;
  const std::lock_guard lock(mutex_);
  if (bytes_ >= bytes_max)
    return false;
  bytes_ += what.message->memory();
  auto& line = shards_[shard].passing;
  line.push_back(std::move(what));
  if (line.size() == 1 && told_)
    told_(shard);
  return true;
}

bool sink_inbox::has_news(std::uint16_t shard) const {
  const std::lock_guard lock(mutex_);
  return shards_[shard].news || !shards_[shard].passing.empty();
}

std::optional<item> sink_inbox::take_passing(std::uint16_t shard) {
  const std::lock_guard lock(mutex_);
  auto& line = shards_[shard].passing;
  if (line.empty())
    return std::nullopt;
  auto first = std::move(line.front());
  line.pop_front();
  bytes_ -= first.message->memory();
  return first;
}

void sink_inbox::were_read(std::uint16_t shard,
                           std::optional<std::size_t> count) {
  auto& unread = shards_[shard].unread;
  if (!count || (unread -= static_cast<std::int64_t>(*count)) < 0)
    unread = 0;
}

std::uint64_t sink_inbox::waiting() const {
  std::uint64_t sum = 0;
  const std::lock_guard lock(mutex_);
  for (const auto& x : shards_)
    sum += x.passing.size()
           + static_cast<std::uint64_t>(std::max<std::int64_t>(0, x.unread));
  return sum;
}

} // namespace troupe::sinks
