#include "rules/connectors/kafka/topic_table.hpp"

#include <algorithm>

namespace troupe::rules::connectors::kafka {
namespace {

/// Templates can name any number of topics.
constexpr std::size_t known_topics_max = 10'000;
/// A smaller limit is an error that an operator will soon correct.
constexpr std::size_t remembered_limit_min = 4'096;

} // namespace

std::shared_ptr<const topic_layout>
topic_table::find(const std::string& topic, clock::time_point now) const {
  const std::lock_guard lock{mutex_};
  const auto known = topics_.find(topic);
  return known != topics_.end() && now < known->second.valid_until
           ? known->second.layout
           : nullptr;
}

std::shared_ptr<const topic_layout>
topic_table::update(const std::string& topic, topic_layout shown,
                    clock::time_point now) {
  if (shown.error != 0)
    return std::make_shared<const topic_layout>(std::move(shown));
  const std::lock_guard lock{mutex_};
  if (topics_.size() >= known_topics_max)
    topics_.clear();
  auto& known = topics_[topic];
  if (shown.leaders.size() >= known.partitions || now >= known.shrinks_at) {
    known.partitions = shown.leaders.size();
    known.shrinks_at = now + shrink_after;
  }
  shown.leaders.resize(known.partitions);
  known.valid_until = now + layout_lifetime;
  known.layout = std::make_shared<const topic_layout>(std::move(shown));
  return known.layout;
}

void topic_table::expire(const std::string& topic) {
  const std::lock_guard lock{mutex_};
  if (const auto known = topics_.find(topic); known != topics_.end())
    known->second.valid_until = {};
}

std::size_t topic_table::batch_bytes_max(const std::string& topic,
                                         clock::time_point now) const {
  const std::lock_guard lock{mutex_};
  const auto known = topics_.find(topic);
  return known != topics_.end() && now < known->second.limited_until
           ? known->second.bytes_max
           : SIZE_MAX;
}

void topic_table::limit_batches(const std::string& topic, std::size_t bytes_max,
                                clock::time_point now) {
  const std::lock_guard lock{mutex_};
  auto& known = topics_[topic];
  known.bytes_max =
    std::clamp(bytes_max, remembered_limit_min,
               now < known.limited_until ? known.bytes_max : SIZE_MAX);
  known.limited_until = now + limit_lifetime;
}

} // namespace troupe::rules::connectors::kafka
