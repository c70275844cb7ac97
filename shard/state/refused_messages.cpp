#include "shard/state/refused_messages.hpp"

#include <algorithm>

namespace troupe::shard {

bool refused_messages::was_refused_by(std::uint64_t sequence,
                                      node_life node) const {
  const auto found = refused_by_.find(sequence);
  return found != refused_by_.end()
         && std::find(found->second.begin(), found->second.end(), node)
              != found->second.end();
}

void refused_messages::add(std::uint64_t sequence, node_life node) {
  if (refused_by_.empty()) {
    delay_ = delay_min;
    retry_at_ = never;
  }
  if (!was_refused_by(sequence, node))
    refused_by_[sequence].push_back(node);
  waiting_.insert(sequence);
  due_.insert(sequence);
}

bool refused_messages::take(std::uint64_t sequence) {
  due_.erase(sequence);
  return waiting_.erase(sequence) != 0;
}

void refused_messages::finish(std::uint64_t sequence) {
  if (!refused_by_.empty() && refused_by_.erase(sequence) != 0)
    take(sequence);
}

void refused_messages::finish_up_to(std::uint64_t sequence) {
  while (!refused_by_.empty() && refused_by_.begin()->first <= sequence)
    finish(refused_by_.begin()->first);
}

void refused_messages::member_joined(node_life node) {
  for (auto& entry : refused_by_)
    std::erase(entry.second, node);
  due_ = waiting_;
  // Refusals from before the member joined may still be on their way.
  delay_ = delay_min;
  retry_at_ = never;
}

std::optional<time_point> refused_messages::schedule_retry(time_point now) {
  if (retry_at_ != never || due_.size() == waiting_.size())
    return std::nullopt;
  constexpr std::size_t retries_per_second = 100;
  const std::chrono::seconds paced{waiting_.size() / retries_per_second};
  retry_at_ = now + std::max(delay_, paced);
  return retry_at_;
}

void refused_messages::retry(time_point now) {
  if (now < retry_at_)
    return;
  constexpr std::chrono::seconds delay_max{30};
  retry_at_ = never;
  delay_ = std::min(2 * delay_, delay_max);
  for (const auto sequence : waiting_)
    if (due_.insert(sequence).second)
      refused_by_[sequence].clear();
}

} // namespace troupe::shard
