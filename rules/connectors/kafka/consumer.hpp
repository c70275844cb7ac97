#pragma once
// A consumer of librdkafka for one topic. It keeps its offsets in a group, but
// is no member: the cluster decides which node reads, so a new node does not
// have to wait until Kafka has declared the old one dead.

#include "rules/connectors/kafka/client.hpp"
#include "rules/connectors/read_positions.hpp"

#include <set>

namespace troupe::rules::connectors {

/// Offsets by partition.
using partition_offsets = std::map<std::int32_t, std::int64_t>;

/// The topic does not exist.
struct missing_topic : failure {
  explicit missing_topic(const std::string& reason)
    : failure{outcome::kind::misconfigured, reason} {}
};

/// Calls throw `failure`, after which it has to be destroyed. One thread.
class consumer {
public:
  struct topic_state {
    std::int32_t partition_count = 0;
    std::vector<std::int32_t> leaderless{};
    std::string id{}; ///< see `fetch_topic_id`
  };
  /// A record, or news about a partition in `err`. It must not outlive the
  /// consumer.
  using event =
    std::unique_ptr<rd_kafka_message_t, void (*)(rd_kafka_message_t*)>;

  consumer(const kafka_client_options& options, std::string topic,
           std::string group);

  void log_in(const patience& limit) {
    client_.ask_for_metadata(nullptr, limit);
  }
  /// @throws missing_topic
  topic_state describe(const patience& limit);
  /// Asks as `describe` does, and lets records flow until the answer is there.
  void start_describing(const patience& limit);
  /// Returns the answer to `start_describing` once, when it has come.
  std::optional<topic_state> take_description();
  bool is_describing() const { return description_ != nullptr; }

  /// Requires that no partition is assigned.
  std::map<std::int32_t, group_offset> committed(std::int32_t partition_count,
                                                 const patience& limit);
  /// Whether the group certainly has no offset for the partition. The request
  /// has its own connection, so it does not wait behind a fetch.
  bool lacks_offset(std::int32_t partition);
  void commit(const partition_offsets& next, const patience& limit);
  offset_range fetch_range(std::int32_t partition, const patience& limit);
  /// As of the last records that came; empty before that.
  offset_range known_range(std::int32_t partition) const;

  /// Fetches these partitions from these offsets, where -1 is the beginning.
  /// `poll` returns nothing that was fetched of them before.
  void fetch_from(partition_offsets next);
  /// Whether a connection has failed since the last call. The library
  /// reconnects by itself.
  bool take_lost_connection();
  /// Returns a record, `_PARTITION_EOF` with the partition's end as its offset,
  /// another error, or null after the time. It does not throw.
  event poll(std::chrono::milliseconds timeout);
  failure failure_of(const rd_kafka_message_t& error) const;

private:
  struct metadata_reply;

  /// Waits for the call that the client has started.
  void finish(const patience& limit);
  void note_trouble();
  failure failure_of(rd_kafka_resp_err_t error, const std::string& text) const;

  const std::string topic_;
  const std::string group_;
  kafka_client client_;
  /// Gets the answers to commits. It has to end before the client.
  std::unique_ptr<rd_kafka_queue_t, void (*)(rd_kafka_queue_t*)> replies_;
  std::shared_ptr<metadata_reply> description_; ///< null unless it is asked for
  std::set<std::int32_t> assigned_;
  std::string noted_trouble_;
  bool has_lost_connection_ = false;
};

} // namespace troupe::rules::connectors
