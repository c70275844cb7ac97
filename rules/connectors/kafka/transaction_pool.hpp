#pragma once
// Keeps the transactional producers of a connector between their batches.

#include "rules/connectors/kafka/transactional_producer.hpp"

#include <mutex>

namespace troupe::rules::connectors::kafka {

/// A producer belongs to a sink and a shard, and not to a connection, because a
/// second one with its name would fence it. Thread-safe.
class transaction_pool {
public:
  using clock = std::chrono::steady_clock;
  /// The shard or the rule of a producer may be gone.
  static constexpr std::chrono::hours idle_max{1};

  /// Returns null if the pool has no producer of this name.
  std::unique_ptr<transactional_producer> take(const std::string& name);
  void put_back(const std::string& name,
                std::unique_ptr<transactional_producer> used);
  void close_unused_since(clock::time_point time);

private:
  struct entry {
    std::unique_ptr<transactional_producer> idle;
    clock::time_point used_at;
  };
  std::mutex mutex_;
  std::map<std::string, entry> entries_;
};

} // namespace troupe::rules::connectors::kafka
