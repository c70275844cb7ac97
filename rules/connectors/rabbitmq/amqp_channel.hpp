#pragma once
// AMQP 0-9-1. rabbitmq-c encodes and decodes, and our stream carries the bytes:
// its own sockets cannot be interrupted while they connect or write.

#include "net/drivers/login_gate.hpp"
#include "net/drivers/stream.hpp"
#include "rules/connectors/connector.hpp"

#include <amqp.h>

namespace troupe::rules::connectors {

struct amqp_options {
  endpoint server;
  std::string virtual_host;
  std::string username;
  std::string password;
  std::chrono::milliseconds timeout;
  tls_options tls;
  login_gate gate{};
};

/// Bytes of a name of an exchange or a virtual host, and of a routing key.
inline constexpr std::size_t amqp_name_max = 255;

/// Borrows; the library only reads it.
inline amqp_bytes_t amqp_bytes_of(std::string_view text) {
  return {text.size(), const_cast<char*>(text.data())};
}
inline std::string_view view_of(amqp_bytes_t bytes) {
  return {static_cast<const char*>(bytes.bytes), bytes.len};
}

/// A connection with one channel, whose messages the server confirms. All calls
/// throw `failure`, after which it is of no use but for `stays_blocked`.
class amqp_channel {
public:
  amqp_channel(const amqp_options& options, const patience& limit);
  ~amqp_channel();

  void ping(const patience& limit);
  void demand_exchange(std::string_view name, const patience& limit);

  /// With the flag `mandatory`. It is sent when a method is awaited.
  void publish(std::string_view exchange, std::string_view routing_key,
               amqp_basic_properties_t properties, std::string_view body);
  /// The delivery tag of the last message; they count from 1.
  std::uint64_t published() const { return published_; }
  /// Valid until the next call. Throws if the server closes or blocks.
  amqp_method_t next_method(const patience& limit);

  /// Whether the server has stopped reading for lack of memory or disk, and has
  /// not said otherwise since. Neither waits nor throws.
  bool stays_blocked();

private:
  void log_in(const amqp_options& options, const patience& limit);
  void add_frame(std::uint8_t type, amqp_channel_t channel,
                 std::string_view head, std::string_view rest);
  void add_method(amqp_method_number_t id, void* fields);
  std::string_view encoded(int size) const;
  /// @returns the fields of the next method, which has to be this one.
  const void* expect(amqp_method_number_t id, const patience& limit);
  /// Of what was read already; other frames are passed over.
  std::optional<amqp_method_t> decode_method();

  stream stream_;
  std::unique_ptr<amqp_connection_state_t_, int (*)(amqp_connection_state_t)>
    decoder_;
  std::string unsent_;
  std::array<char, AMQP_FRAME_MIN_SIZE> scratch_{}; ///< for the encoder
  std::array<char, 16 << 10> input_{};
  std::string_view undecoded_;         ///< of `input_`
  std::uint32_t frame_max_ = 64 << 10; ///< what a new decoder takes
  std::uint64_t published_ = 0;
  bool blocked_ = false;
};

} // namespace troupe::rules::connectors
