#pragma once
// Kafka's transactions, and a text that they keep as the metadata of a group's
// offset for partition 0 of a topic. All calls throw `failure`.

#include "rules/connectors/kafka/client.hpp"

namespace troupe::rules::connectors {

/// The properties of a producer with this transactional ID.
kafka_properties transaction_properties(const std::string& id,
                                        std::chrono::milliseconds timeout);

/// Fences the previous producer with this ID, whose open transaction is
/// committed or aborted when the call returns.
void init_transactions(kafka_client& writer, const std::string& id,
                       const patience& limit);
void begin_transaction(kafka_client& writer, const std::string& id);

/// Where a text is kept.
struct offset_place {
  std::string group;
  std::string topic;
};

/// Commits the open transaction together with the text.
void commit_with_text(kafka_client& writer, const std::string& id,
                      const offset_place& place, const std::string& text,
                      const patience& limit);
/// Waits for a transaction that may still change the text.
/// @param reader  a consumer with a `group.id`. librdkafka crashes when a
///                client without one learns that the coordinator has moved.
/// @returns nullopt if Kafka has no offset there.
std::optional<std::string> fetch_text(kafka_client& reader,
                                      const offset_place& place,
                                      const patience& limit);

} // namespace troupe::rules::connectors
