#pragma once
// Writes one shard's records for one sink exactly once, in transactions.

#include "rules/connectors/database/cursors.hpp"
#include "rules/connectors/kafka/kafka_fence.hpp"
#include "rules/connectors/kafka/producer.hpp"

namespace troupe::rules::connectors {

/// Each transaction also commits the sink's cursor, as the metadata of an
/// offset in a consumer group. Calls throw `failure`, after which the producer
/// has to be destroyed.
class transactional_producer {
public:
  /// `troupe-SINK-SHARD`, the form of groups and transactional IDs.
  static std::string name_of(std::string_view sink, std::uint16_t shard);

  /// @param options  have to outlive the producer.
  /// @param sink  as `cursors::sink` returns it.
  /// @param id  the transactional ID.
  /// @param fence  has to outlive the producer; null outside a cluster.
  transactional_producer(const kafka_client_options& options,
                         std::chrono::milliseconds timeout, std::string sink,
                         std::uint16_t shard, std::string id,
                         kafka_fence* fence);

  /// Whether it can go on after the action was changed to `of`.
  bool suits(const kafka_action& of) const;
  /// Gives `at` the committed cursors. The first call fences the shard's
  /// previous leader, whose open transaction is committed or aborted by then.
  void load(cursors& at, const kafka_action& of, const patience& limit);
  /// Begins a transaction, and returns when Kafka has the records.
  void write(const kafka_action& of, std::string_view sink,
             std::span<const record* const> what, const patience& limit);
  /// Commits the records together with the cursor behind them.
  void commit(const cursors& at, const patience& limit);
  /// See `kafka_client::close`.
  void close() { producer_.client().close(); }

private:
  void start(const kafka_action& of, const patience& limit);
  /// Returns the text of the cursor of a sink; nullopt if Kafka has none.
  std::optional<std::string> fetch_cursor(const std::string& sink,
                                          const patience& limit);

  const kafka_client_options& options_;
  const std::string sink_;
  const std::uint16_t shard_;
  const std::string id_;
  kafka_fence* const fence_;
  std::string cursor_topic_; ///< empty before `start`
  std::string compression_;
  /// As last committed. Whoever commits a newer one has fenced this producer.
  std::optional<std::string> cursor_;
  producer producer_;
  std::optional<kafka_client> cursor_reader_; ///< see `fetch_text`
};

} // namespace troupe::rules::connectors
