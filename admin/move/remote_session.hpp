#pragma once
// A connection to the other broker in the name of one client.

#include "admin/move/moved_queue.hpp"
#include "server/move/link_options.hpp"

namespace troupe::actors {
struct shared_state;
} // namespace troupe::actors

namespace troupe::admin::move {

/// Whether a hand-over has subscribed to the filter for its own purposes.
bool is_marker_topic(const server::link_options& link, std::string_view topic);
/// Whether the link carries the topic's messages to both brokers.
bool is_linked(const server::link_options& link, std::string_view topic);

/// The calls block and throw `net::drivers::failure`, after which the object is
/// of no use. One thread at a time. The destructor leaves the session as it is.
class remote_session {
public:
  /// @param expiry_s  0 replaces the client's session with one that ends with
  ///                  the connection. Otherwise the session is resumed or made.
  /// @param host      of one node, or empty for that of `move.server`.
  remote_session(const actors::shared_state& node,
                 const server::link_options& link, const std::string& client_id,
                 std::uint32_t expiry_s, const std::string& host,
                 std::stop_token stop);

  bool has_resumed() const { return client_.has_resumed(); }
  void subscribe(std::span<const protocol::subscription_request> filters);
  /// @returns whether the session had all of the filters.
  bool unsubscribe(std::span<const std::string_view> filters);
  /// Returns when the other broker has closed the connection.
  void leave(bool ends_session);

  /// Begins to read the queue until it is known to be empty.
  void begin_reading();
  /// Acknowledges the previous packets, which must be stored by now, and reads
  /// the next ones. They are empty once the queue has been empty.
  std::span<const remote_packet> read_next();

  /// Publishes with the mark that makes the link skip the message.
  void publish(const shard::kept_message& one);
  /// Returns when this connection's node routes messages to `subscriber`. The
  /// nodes of EMQX learn of each other's subscriptions with a delay.
  void await_routes(remote_session& subscriber);

private:
  void acknowledge();
  /// Receives what the other broker sends without further acknowledgements.
  void catch_up();
  void send_marker();
  void subscribe_to_marker(protocol::qos qos);
  protocol::reason_code send(const protocol::publish_packet& packet);
  /// Flushes, and handles the packets that precede the one of this type.
  protocol::frame await(protocol::packet_type type);
  void handle(const protocol::frame& packet);
  void take_publish(const protocol::frame& packet);

  const actors::shared_state& node_;
  const server::link_options& link_;
  std::stop_token stop_;
  rules::connectors::mqtt_options options_;
  rules::connectors::mqtt_client client_;
  const std::string marker_topic_;
  std::string marker_; ///< the payload of the latest one; empty before any
  enum class reading : std::uint8_t { first, draining, awaits_marker, done };
  reading state_ = reading::done;
  bool has_marker_come_ = false; ///< in this reading
  /// The latest marker cannot have waited in the queue. EMQX queues a message
  /// only while the window is full, so that queue was empty. Its order proves
  /// nothing, because a marker can overtake messages of a lower priority.
  bool marker_skips_queue_ = false;
  std::size_t held_ = 0;     ///< the number of `acknowledgements_`
  std::size_t held_max_ = 0; ///< The window has at least this size.
  std::vector<remote_packet> packets_;
  protocol::byte_buffer acknowledgements_; ///< of `packets_`
  std::vector<std::uint16_t> received_;    ///< QoS 2 without PUBREL
};

} // namespace troupe::admin::move
