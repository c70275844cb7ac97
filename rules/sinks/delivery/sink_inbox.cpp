#include "rules/sinks/delivery/sink_inbox.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

void sink_inbox::listen(listener told, std::size_t batch_size) {
  batch_size_ = static_cast<std::int64_t>(batch_size);
  const std::lock_guard lock(mutex_);
  told_ = std::move(told);
}

void sink_inbox::stored(std::uint16_t shard, std::int64_t count) {
  auto& at = shards_[shard];
  const bool enough = (at.unread += count) == batch_size_;
  if (!at.has_arrivals.load())
    at.has_arrivals = true;
  const bool known = at.news.load() || at.news.exchange(true);
  if (known && !enough)
    return;
  const std::lock_guard lock(mutex_);
  if (told_)
    told_(shard, enough);
}

bool sink_inbox::pass(item&& what) {
  const auto shard = what.shard;
  const std::lock_guard lock(mutex_);
  if (bytes_ >= bytes_max)
    return false;
  auto& line = shards_[shard].passing;
  const bool were_enough = are_enough(line);
  bytes_ += what.message->memory();
  line.push_back(std::move(what));
  if (const bool enough = are_enough(line);
      told_ && (line.size() == 1 || (enough && !were_enough)))
    told_(shard, enough);
  return true;
}

void sink_inbox::put_back(item&& what) {
  const std::lock_guard lock(mutex_);
  bytes_ += what.message->memory();
  auto& line = shards_[what.shard].passing;
  line.push_front(std::move(what));
}

bool sink_inbox::are_enough(const std::list<item>& passing) const {
  return std::ssize(passing) >= batch_size_
         || (!passing.empty() && bytes_ >= bytes_max / 8);
}

bool sink_inbox::has_batch(std::uint16_t shard) const {
  const auto& at = shards_[shard];
  const std::lock_guard lock(mutex_);
  return (at.news && at.unread >= batch_size_) || are_enough(at.passing);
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

std::vector<item> sink_inbox::peek_passing(std::uint16_t shard,
                                           std::size_t most) const {
  const std::lock_guard lock(mutex_);
  const auto& line = shards_[shard].passing;
  const auto count = static_cast<std::ptrdiff_t>(std::min(most, line.size()));
  return {line.begin(), std::next(line.begin(), count)};
}

void sink_inbox::were_read(std::uint16_t shard,
                           std::optional<std::size_t> count) {
  auto& unread = shards_[shard].unread;
  if (!count || (unread -= static_cast<std::int64_t>(*count)) < 0)
    unread = 0;
}

std::uint64_t sink_inbox::noted(std::uint16_t shard) const {
  return static_cast<std::uint64_t>(
    std::max<std::int64_t>(0, shards_[shard].unread));
}

std::uint64_t sink_inbox::passing() const {
  std::uint64_t sum = 0;
  const std::lock_guard lock(mutex_);
  for (const auto& x : shards_)
    sum += x.passing.size();
  return sum;
}

} // namespace troupe::rules::sinks
