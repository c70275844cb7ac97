#pragma once
// A Network Connection to another broker, as its Client.

#include "net/drivers/login_gate.hpp"
#include "net/drivers/stream.hpp"
#include "protocol/codec.hpp"
#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {

struct mqtt_options {
  endpoint server;
  tls_options tls;
  protocol::protocol_version version;
  bool bridge_mode;
  std::string clientid_prefix;
  std::string origin; ///< marks what this broker has sent; may be empty
  std::string username;
  std::string password;
  std::chrono::seconds keep_alive;
  std::chrono::milliseconds connect_timeout;
  std::chrono::milliseconds request_timeout;
  std::uint16_t max_inflight;
  std::size_t max_packet_size;
  login_gate gate{};

  bool is_5() const { return version == protocol::protocol_version::mqtt_5_0; }
};

/// @param checked  the settings of a connector of the type `mqtt`.
/// @throws bad_setting
mqtt_options mqtt_options_of(const boost::json::object& checked);

/// Of the User Property with `mqtt_options::origin`.
inline constexpr std::string_view origin_name = "troupe-origin";

/// Of the User Property that lists the sinks which have forwarded a message,
/// with commas between them.
inline constexpr std::string_view via_name = "troupe-via";

/// The value of the last User Property of that name; empty if there is none.
std::string_view user_property(protocol::bytes_view properties,
                               std::string_view name);

/// 16 hexadecimal digits that nobody else has.
std::string unique_name();

/// @param what  the Server has answered with `code`.
/// @throws failure  of the kind that the code means, if it means one.
void demand_success(protocol::reason_code code, std::string_view what);

/// @throws failure  it could not be decoded.
template <class Packet>
Packet well_formed(const protocol::result<Packet>& decoded) {
  if (!decoded)
    throw unavailable("the answer is not MQTT: "
                      + std::string{to_string(decoded.error())});
  return decoded.value();
}

/// One thread. Calls throw `failure`, after which it is of no use.
class mqtt_client {
public:
  /// The lower of what the Server and the options allow.
  struct limits {
    std::size_t receive_maximum = 0;
    std::size_t maximum_packet_size = 0;
    protocol::qos maximum_qos{};
    bool retain_available = true;
    std::chrono::seconds keep_alive{};
  };

  /// Returns with the CONNACK.
  /// @param session_expiry  0: a clean session that ends with the connection.
  mqtt_client(const mqtt_options& options, const std::string& client_id,
              std::chrono::seconds session_expiry, const std::stop_token& stop);
  ~mqtt_client();

  const limits& allowed() const { return allowed_; }
  /// Session Present, which MQTT 3.1 does not have.
  bool has_resumed() const { return has_resumed_; }
  /// Since something was written.
  std::chrono::steady_clock::duration idle() const;

  /// Where packets are encoded for the next `flush`.
  protocol::byte_buffer& out() { return out_; }
  void acknowledge(protocol::packet_type type, std::uint16_t packet_identifier);
  void flush(const std::stop_token& stop);

  /// Reads what comes, which ends the life of earlier frames.
  /// @returns false if nothing came.
  bool read(const patience& limit);
  /// The next packet of those that were read; a DISCONNECT is thrown.
  std::optional<protocol::frame> next();
  /// Likewise, but reads until there is one.
  protocol::frame await(const patience& limit);
  /// Returns when the Server has answered a PINGREQ; nothing else may be due.
  void ping(const std::stop_token& stop);

private:
  void take_connack(const protocol::frame& packet);

  const mqtt_options& options_;
  stream stream_;
  protocol::byte_buffer in_;
  protocol::byte_buffer out_;
  limits allowed_;
  bool has_resumed_ = false;
  std::chrono::steady_clock::time_point written_at_;
};

/// For a packet that the Server must not send now.
failure out_of_turn(const protocol::frame& packet);

} // namespace troupe::rules::connectors
