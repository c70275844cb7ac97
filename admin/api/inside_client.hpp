#pragma once
// A part of the program as an MQTT 5 client of its own node.

#include "protocol/codec.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {
class inside_door;
}

namespace troupe::admin {

/// A message as it was received.
struct inside_message {
  std::string topic;
  std::string payload;
  protocol::qos qos = protocol::qos::at_most_once;
  bool retain = false;
  std::uint16_t packet_identifier = 0; ///< to be acknowledged; 0 at QoS 0
  // Properties; empty if there are none:
  std::string content_type{};
  std::string response_topic{};
  std::string correlation_data{};
  std::vector<std::pair<std::string, std::string>> user_properties{};
  std::string encoded_properties{}; ///< all of the above, as on the wire
  /// Of a shared group's message: 1, plus how often it was returned before.
  std::uint32_t delivery_count = 1;
};

/// Connects through an `inside_door`, so it has no log-in and no limits. It
/// answers nothing by itself: the owner acknowledges what it received. On the
/// thread that runs `io`.
class inside_client {
public:
  class owner {
  public:
    virtual void on_connected() = 0;
    /// Of `subscribe`: what its filter got.
    virtual void on_subscribed(std::uint16_t packet_identifier,
                               protocol::reason_code what) = 0;
    virtual void on_message(inside_message&& what) = 0;
    /// What came together has been handed over.
    virtual void on_pause() = 0;
    /// The node has ended the connection. The client may be destroyed here.
    virtual void on_ended(std::string_view why) = 0;

  protected:
    ~owner() = default;
  };

  /// Ends without a word if `to` has no descriptors: `on_ended` follows.
  /// @param receive_maximum  messages that may wait for their acknowledgement.
  inside_client(boost::asio::io_context& io, actors::inside_door& by, owner& to,
                std::string_view client_id, std::uint16_t receive_maximum);
  /// Closes the connection: messages of groups go to others.
  ~inside_client();
  inside_client(const inside_client&) = delete;
  inside_client& operator=(const inside_client&) = delete;

  /// @returns its Packet Identifier.
  std::uint16_t subscribe(std::string_view filter, protocol::qos qos,
                          protocol::retain_handling retained =
                            protocol::retain_handling::do_not_send);
  void unsubscribe(std::string_view filter);
  /// Receives nothing more until it is told to go on: what comes waits in the
  /// node. The end of the connection is not heard of meanwhile.
  void pause(bool pauses);
  /// Acknowledges it, if it needs that.
  void take(const inside_message& x);
  /// At QoS 1.
  /// @param taken  false: a message of a shared group goes to somebody else.
  void acknowledge(std::uint16_t packet_identifier, bool taken);

private:
  using socket = boost::asio::local::stream_protocol::socket;
  /// Outlives the client while the socket is read or written.
  struct link {
    explicit link(boost::asio::io_context& io) : at(io) {}
    socket at;
    inside_client* of = nullptr; ///< null: it is gone
    std::vector<std::uint8_t> in = std::vector<std::uint8_t>(65'536);
    std::size_t begin = 0; ///< of what is not understood yet, in `in`
    std::size_t end = 0;
    protocol::byte_buffer out{};
    protocol::byte_buffer under_way{};
    bool writes = false;
    bool flushes = false;
    bool pauses = false;
    bool reads = false;
  };
  static void read(const std::shared_ptr<link>& x);
  static void write(const std::shared_ptr<link>& x);
  /// Sends what this turn of the thread has written, together.
  void flush_soon();
  /// @returns false: the connection has ended, and perhaps this object.
  bool take(const protocol::frame& in);
  void take_publish(const protocol::frame& in);
  void answer(protocol::packet_type type, std::uint16_t packet_identifier);
  std::uint16_t next_identifier() noexcept;

  owner& owner_;
  std::shared_ptr<link> link_;
  std::uint16_t last_identifier_ = 0;
};

} // namespace troupe::admin
