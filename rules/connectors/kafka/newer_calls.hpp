#pragma once
// Calls that the packages' librdkafka has, and Debian's headers lack. They are
// looked up when the program runs.

#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <string>

namespace troupe::rules::connectors {

/// Returns -1 before librdkafka 2.1.
std::int32_t leader_epoch_of(const rd_kafka_message_t& record);

/// Blocks. The result is empty before librdkafka 2.3 or Kafka 2.8, and if the
/// request fails.
std::string fetch_topic_id(rd_kafka_t* client, const char* topic,
                           int timeout_ms);

} // namespace troupe::rules::connectors
