#pragma once
// One worker's connections to the brokers of a Kafka cluster.

#include "rules/connectors/kafka/topic_table.hpp"
#include "rules/connectors/kafka/wire/channel.hpp"

namespace troupe::rules::connectors::kafka {

struct producer_options : kafka_client_options {
  /// @throws bad_setting
  explicit producer_options(const boost::json::object& checked);

  std::size_t size_max;
  std::chrono::milliseconds request_timeout;
  bool creates_topics;
};

/// Pauses between the tries of one request, from 1 ms up to 100 ms.
class retry_pause {
public:
  /// @returns false if `limit` is over.
  bool wait(const patience& limit);

private:
  std::chrono::milliseconds next_{1};
};

/// Any producer can use any set, so the number of connections does not depend
/// on the number of rules. One thread at a time. Calls throw `failure`.
class broker_set {
public:
  using layouts =
    std::map<std::string, std::shared_ptr<const topic_layout>, std::less<>>;

  /// @param options, topics  have to outlive the set.
  broker_set(const producer_options& options, topic_table& topics)
    : options_{options},
      topics_{topics},
      known_{options.bootstrap} {}

  const producer_options& options() const { return options_; }
  topic_table& topics() { return topics_; }

  /// Connects unless the channel is usable. It stays valid until the next call
  /// for this broker, or the next request for layouts.
  channel& channel_to(const endpoint& broker, const patience& limit);
  /// Asks the brokers in turn, beginning with the last one that has answered.
  decoder ask_any(const api& kind, const encoder& body, const patience& limit);

  /// Gives each topic its layout, from the table if that is recent enough.
  void look_up(layouts& wanted, const patience& limit);
  /// Asks Kafka for the layouts that are null, even if there is none.
  void fetch(layouts& wanted, const patience& limit);
  /// Returns if Kafka has the topic.
  void demand_topic(const std::string& topic, const patience& limit);

private:
  void take_metadata(decoder& response, layouts& wanted);
  /// Replaces the known brokers, and closes the channels to former ones.
  void remember(const std::map<std::int32_t, endpoint>& brokers);

  const producer_options& options_;
  topic_table& topics_;
  std::vector<endpoint> known_;
  std::map<std::string, channel> channels_; ///< by address
};

/// Reads a host and a port.
endpoint read_endpoint(decoder& response);

} // namespace troupe::rules::connectors::kafka
