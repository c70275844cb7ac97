#pragma once
// Brings the records of one send to the leaders of their partitions.

#include "rules/connectors/kafka/coordinators.hpp"
#include "rules/connectors/kafka/kafka_action.hpp"

namespace troupe::rules::connectors::kafka {

/// What an idempotent producer keeps between its sends.
struct producer_state {
  producer_id id{};
  std::string transactional_id{}; ///< empty without transactions
  std::map<topic_partition, std::int32_t> next_sequences{};

  /// Whether it should be replaced. Templates can name any number of topics.
  bool is_overgrown() const { return next_sequences.size() > 100'000; }
};

/// A partition has one batch under way, and none follows a failed one, so its
/// records keep their order. The other partitions go on. Calls throw `failure`
/// only if no broker answers.
class production {
public:
  /// Chooses the partitions. All arguments have to outlive the object.
  production(broker_set& brokers, const kafka_action& how,
             std::string_view sink, std::span<const record* const> records,
             const patience& limit);

  /// Those for which records remain to be written.
  std::vector<topic_partition> open_partitions() const;
  void refuse_topic(const std::string& topic, std::int16_t error);
  /// If records remain after the call, `writer` has to be replaced.
  void write(producer_state& writer);

  /// The most telling failure so far.
  const std::optional<failure>& trouble() const { return trouble_; }
  std::vector<const record*> unacknowledged() const;
  /// Sets `record::blocked_among` where a topic or a partition has failed.
  void mark_blocked() const;

private:
  struct partition_queue {
    std::vector<const record*> records;
    std::size_t acknowledged = 0;
    std::size_t bytes_max = SIZE_MAX;
    /// It is repeated unchanged, so that Kafka recognizes it.
    std::optional<record_batch> batch;
    bool is_in_doubt = false; ///< Kafka may have stored `batch`.
    bool has_failed = false;
    std::optional<patience> retries; ///< since `batch` has first failed
    std::uint32_t partitions = 1;    ///< of its topic
    std::uint32_t blocked_among = 0;

    bool is_open() const {
      return !has_failed && acknowledged < records.size();
    }
  };
  struct leader_request {
    endpoint address;
    std::map<std::string, std::vector<std::int32_t>> partitions;
    compression codec = compression::none;
    channel* sent_on = nullptr;
  };

  std::map<std::string, leader_request> plan_requests();
  void send(leader_request& request, producer_state& writer,
            const patience& limit);
  void receive(leader_request& request, producer_state& writer);
  void take_answer(const topic_partition& place, std::int16_t error,
                   producer_state& writer);
  void retry_or_fail(const topic_partition& place, const failure& why);
  void fail(partition_queue& queue, const failure& why);

  broker_set& brokers_;
  const kafka_action& how_;
  std::string_view sink_;
  const patience& limit_;
  broker_set::layouts layouts_;
  std::map<topic_partition, partition_queue> queues_;
  std::optional<failure> trouble_;
  bool must_pause_ = false; ///< before the next round of requests
};

} // namespace troupe::rules::connectors::kafka
