#pragma once
// Reads and writes a cluster's fence in Kafka.

#include "rules/connectors/history_fence.hpp"
#include "rules/connectors/kafka/transaction_calls.hpp"

#include <mutex>

namespace troupe::rules::connectors {

/// The fence is the metadata of an offset of the group `troupe-fence-NAME`. It
/// has no lock. Instead, a recovered cluster keeps the transactional IDs of the
/// old one, so that its producers end the old ones, and each new producer reads
/// the fence. Thread-safe.
class kafka_fence {
public:
  /// @param options  have to outlive the fence.
  /// @param timeout  of a transaction.
  kafka_fence(const kafka_client_options& options,
              std::chrono::milliseconds timeout,
              std::shared_ptr<history_fence> fence);

  /// Names a sink in transactional IDs, equally before and after a recovery.
  std::string shared_name_of(std::string_view sink) const;
  /// See `history_fence::demand_current`.
  void demand_current() const { fence_->demand_current(); }
  /// Reads the fence beside the cursors of a topic, and updates it if need be.
  /// @throws failure  also if the fence supersedes this cluster.
  void check(const std::string& cursor_topic, const patience& limit);

private:
  bool needs_update(const offset_place& place, const patience& limit);
  void update(const offset_place& place, const patience& limit);

  const kafka_client_options& options_;
  const std::chrono::milliseconds timeout_;
  const std::shared_ptr<history_fence> fence_;
  const std::string group_; ///< also the transactional ID of an update
  std::timed_mutex mutex_;  ///< guards `reader_`, and orders the updates
  std::optional<kafka_client> reader_;
};

} // namespace troupe::rules::connectors
