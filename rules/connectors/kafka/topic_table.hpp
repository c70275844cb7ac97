#pragma once
// What a connector knows about Kafka's topics.

#include "net/drivers/endpoint.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <optional>

namespace troupe::rules::connectors::kafka {

struct topic_layout {
  std::int16_t error = 0; ///< Kafka's code. Without one, there is a partition.
  /// By partition; nullopt while it has no leader.
  std::vector<std::optional<net::drivers::endpoint>> leaders{};
};

/// All workers of a connector share one table, so they change to a new number
/// of partitions together. Callers pass the time. Thread-safe.
class topic_table {
public:
  using clock = std::chrono::steady_clock;
  /// So long two nodes can disagree about the number of partitions.
  static constexpr std::chrono::seconds layout_lifetime{1};
  /// Fewer partitions are believed when no broker has shown more for so long.
  /// Until then, the answer is taken to come from a broker that lags.
  static constexpr std::chrono::seconds shrink_after{10};
  /// After this time, an operator may have raised the topic's limit.
  static constexpr std::chrono::hours limit_lifetime{1};

  /// Returns null if Kafka has to be asked.
  std::shared_ptr<const topic_layout> find(const std::string& topic,
                                           clock::time_point now) const;
  /// Takes Kafka's answer, and returns the layout to use.
  std::shared_ptr<const topic_layout>
  update(const std::string& topic, topic_layout shown, clock::time_point now);
  void expire(const std::string& topic);

  /// The greatest size of a batch; SIZE_MAX while no limit is known.
  std::size_t batch_bytes_max(const std::string& topic,
                              clock::time_point now) const;
  void limit_batches(const std::string& topic, std::size_t bytes_max,
                     clock::time_point now);

private:
  struct entry {
    std::shared_ptr<const topic_layout> layout;
    clock::time_point valid_until{};
    std::size_t partitions = 0;
    clock::time_point shrinks_at{};
    std::size_t bytes_max = SIZE_MAX;
    clock::time_point limited_until{};
  };

  mutable std::mutex mutex_;
  std::map<std::string, entry> topics_;
};

} // namespace troupe::rules::connectors::kafka
