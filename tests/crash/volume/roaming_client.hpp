#pragma once
// An MQTT 5 client with a durable session that reconnects to any node.

#include "bench/load/socket.hpp"
#include "bench/load/wire.hpp"
#include "tests/crash/volume/stream_checker.hpp"

#include <chrono>
#include <poll.h>
#include <random>

namespace troupe::volume {

using steady = std::chrono::steady_clock;

/// What all clients of the program share.
struct client_context {
  std::vector<bench::address> nodes;
  std::mt19937 random;
  /// A client leaves a node that does not answer CONNECT or PINGREQ in time.
  std::chrono::milliseconds timeout{};
  steady::time_point now;
  /// Set at the end: nothing new is published, and clients stay connected.
  bool finishing = false;
};

/// The payload of a message, from which a subscriber can tell its origin.
struct message_payload {
  std::uint64_t number = 0;
  std::uint64_t stream = 0;
  std::uint64_t filler[6] = {};

  message_payload() = default;
  message_payload(std::uint64_t stream_index, std::uint64_t sequence_number);
  bool operator==(const message_payload&) const = default;
};

/// Owns the connection. A derived class owns the session state.
class roaming_client {
public:
  /// @param away_max  how long the client stays offline after it has dropped
  ///                  its connection by choice, which it does now and then.
  roaming_client(client_context& context, stream_checker& checker,
                 std::string client_id, std::chrono::milliseconds away_max);
  roaming_client(const roaming_client&) = delete;
  roaming_client& operator=(const roaming_client&) = delete;
  virtual ~roaming_client();

  /// Connects, checks timeouts and writes. @returns the events to wait for.
  pollfd prepare();
  /// Reads the socket and handles all complete packets.
  void read();
  /// Drops the connection without DISCONNECT. The next one is to another node.
  void drop(std::chrono::milliseconds away = std::chrono::milliseconds{20});

  std::uint64_t connections() const noexcept { return connections_; }
  steady::time_point last_heard() const noexcept { return last_heard_; }

protected:
  virtual void on_connected(const bench::connack& connack) = 0;
  /// Called for every packet except CONNACK, PINGRESP and DISCONNECT.
  virtual void on_packet(std::uint8_t first_byte, bench::bytes_view body) = 0;

  bool connected() const noexcept { return connected_; }
  /// Reports an error of the broker with the client's name and node.
  void violate(const std::string& text);

  client_context& context;
  stream_checker& checker;
  bench::out_buffer output;

private:
  void connect();
  void check_timeouts();
  void dispatch(std::uint8_t first_byte, bench::bytes_view body);
  std::chrono::milliseconds random_time(std::chrono::milliseconds most);

  std::string client_id_;
  std::chrono::milliseconds away_max_;
  std::size_t node_ = 0;
  int socket_ = -1;
  bool connected_ = false;
  bool pinged_ = false;
  std::uint64_t connections_ = 0;
  std::vector<std::uint8_t> input_;
  steady::time_point connect_at_;
  steady::time_point leave_at_;
  steady::time_point last_heard_;
};

} // namespace troupe::volume
