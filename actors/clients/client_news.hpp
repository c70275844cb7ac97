#pragma once
// Who connects and who leaves, for operators.

#include "actors/clients/end_reasons.hpp"
#include "protocol/types.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::actors {

class connection;
class reactor;

/// Clients that the log tells of.
enum class client_lines : std::uint8_t {
  all,
  dropped, ///< those whose connection the broker ended
  none,
};

struct client_news_options {
  client_lines log = client_lines::all;
  /// Whether `$SYS/brokers/NODE/clients/CLIENTID/connected` is published, and
  /// `disconnected`.
  bool connected = true;
  bool disconnected = true;
  protocol::qos qos = protocol::qos::at_most_once;
};

/// A connection on a node that was declared dead. The texts are borrowed.
struct lost_client {
  std::string_view node;
  std::string_view client_id;
  std::string_view user_name{}; ///< empty: none
  std::string_view reason;
  std::int64_t disconnected_ms = 0; ///< since 1970
};

/// Tells of clients that connect and leave: a line of the log at level info,
/// and a message below `$SYS` with the JSON that EMQX sends there. A single
/// node makes no message that nobody has subscribed to. Thread-safe.
class client_news {
public:
  void set(const client_news_options& to) noexcept;
  /// `who` is about to get its CONNACK. On its reactor.
  void connected(reactor& on, const connection& who, bool session_present);
  /// The connection of `who` ends; its session and socket are still there. On
  /// its reactor.
  void disconnected(reactor& on, const connection& who, const ending& why);
  /// The topic on which `disconnected` publishes; empty if it does not.
  std::string disconnected_topic(reactor& on, std::string_view client_id) const;
  /// Publishes `disconnected` on behalf of the client's dead node.
  void lost(reactor& on, const lost_client& who);
  /// Whether durable subscribers get the events that they have missed.
  bool is_stored(const reactor& on) const noexcept;

private:
  void publish(reactor& on, std::string_view client_id, std::string topic,
               std::string payload) const;

  std::atomic<client_lines> log_{client_lines::all};
  std::atomic<bool> connected_{true};
  std::atomic<bool> disconnected_{true};
  std::atomic<protocol::qos> qos_{protocol::qos::at_most_once};
};

} // namespace troupe::actors
