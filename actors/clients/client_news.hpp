#pragma once
// Who connects and who leaves, for operators.

#include "actors/clients/connection/end_reasons.hpp"
#include "protocol/types.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::shard {
struct presence_command;
} // namespace troupe::shard

namespace troupe::actors {

class connection;
class client_reactor;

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

/// Tells of clients that connect and leave: a line of the log at level info,
/// and a message below `$SYS` with the JSON that EMQX sends there. A single
/// node makes no message that nobody has subscribed to. Thread-safe.
class client_news {
public:
  void set(const client_news_options& to) noexcept;
  /// `who` is about to get its CONNACK. On its reactor. This and the next two
  /// methods add their message to `report`.
  void connected(client_reactor& on, const connection& who,
                 bool session_present, shard::presence_command& report);
  /// The connection of `who` ends; its session and socket are still there. On
  /// its reactor.
  void disconnected(client_reactor& on, const connection& who,
                    const ending& why, shard::presence_command& report);
  /// Speaks for a connection that `node` has lost.
  void lost(client_reactor& on, std::string_view node,
            shard::presence_command& report);
  /// The topic on which `disconnected` publishes; empty if it does not.
  std::string disconnected_topic(client_reactor& on,
                                 std::string_view client_id) const;
  /// Whether a subscriber could get `disconnected` after a crash of this node.
  bool may_keep_end(client_reactor& on, std::string_view client_id) const;
  /// Whether durable subscribers get the events that they have missed.
  bool is_stored(const client_reactor& on) const noexcept;
  /// Like `is_stored`, but false while the disk is full.
  bool is_stored_now(client_reactor& on) const noexcept;

  /// A majority has answered what this node asked at that time. For one thread.
  void note_lease(protocol::time_point asked) noexcept;
  /// Whether the node may have been silent for so long that a takeover has
  /// passed it by.
  bool may_be_outdated(protocol::time_point now) const noexcept {
    return now >= current_until_.load(std::memory_order_relaxed);
  }

private:
  void add(client_reactor& on, std::string_view topic, std::string_view payload,
           shard::presence_command& report) const;

  std::atomic<protocol::time_point> current_until_{protocol::time_point::max()};
  protocol::time_point last_lease_ = protocol::time_point::min();
  std::atomic<client_lines> log_{client_lines::all};
  std::atomic<bool> connected_{true};
  std::atomic<bool> disconnected_{true};
  std::atomic<protocol::qos> qos_{protocol::qos::at_most_once};
};

} // namespace troupe::actors
