#pragma once
// A connection to one broker of Kafka.

#include "net/drivers/stream.hpp"
#include "rules/connectors/kafka/client_options.hpp"
#include "rules/connectors/kafka/wire/codec.hpp"

namespace troupe::rules::connectors::kafka {

/// A kind of request, in one version.
struct api {
  std::int16_t key = 0;
  std::int16_t version = 0;
  std::string_view name;
};

/// A broker has answered with an error code.
struct refusal : failure {
  refusal(std::int16_t error, const std::string& subject,
          const std::string& advice = {});
  std::int16_t code;
};

/// One thread and one request at a time. Calls throw `failure`.
class channel {
public:
  /// Connects, and logs in.
  channel(const endpoint& broker, const kafka_client_options& options,
          const patience& limit);

  bool supports(const api& kind) const;
  /// Whether it can take a request. It cannot after a request without a
  /// response, or after the broker has closed it.
  bool is_usable();

  void send(const api& kind, const encoder& body, const patience& limit);
  decoder receive(const patience& limit);
  decoder call(const api& kind, const encoder& body, const patience& limit);

  /// A frame has a length and no header. Kafka 0.11 takes SASL tokens so.
  void send_frame(std::string_view bytes, const patience& limit);
  std::string receive_frame(const patience& limit);

private:
  std::string read(std::size_t size, const patience& limit);

  std::string broker_; ///< for messages
  stream stream_;
  /// The oldest and the newest version, by `api::key`.
  std::map<std::int16_t, std::pair<std::int16_t, std::int16_t>> versions_;
  std::int32_t last_id_ = 0;
  bool awaits_response_ = false;
};

} // namespace troupe::rules::connectors::kafka
