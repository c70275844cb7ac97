#pragma once
// Reads and writes a cluster's fence in Kafka.

#include "rules/connectors/history_fence.hpp"
#include "rules/connectors/kafka/coordinators.hpp"

#include <mutex>

namespace troupe::rules::connectors::kafka {

/// The fence is the metadata of an offset of the group `troupe-fence-NAME`. It
/// has no lock. Instead, a recovered cluster keeps the transactional IDs of the
/// old one, so that its producers end the old ones, and each new producer reads
/// the fence. Thread-safe.
class kafka_fence {
public:
  explicit kafka_fence(std::shared_ptr<history_fence> fence);

  /// Names a sink in transactional IDs, equally before and after a recovery.
  std::string shared_name_of(std::string_view sink) const;
  /// See `history_fence::demand_current`.
  void demand_current() const { fence_->demand_current(); }
  /// Reads the fence beside the cursors of a topic, and updates it if need be.
  /// @throws failure  also if the fence supersedes this cluster.
  void check(broker_set& brokers, const std::string& cursor_topic,
             const patience& limit);

private:
  const std::shared_ptr<history_fence> fence_;
  const std::string group_; ///< also the transactional ID of an update
  std::timed_mutex mutex_;  ///< orders the updates
};

} // namespace troupe::rules::connectors::kafka
