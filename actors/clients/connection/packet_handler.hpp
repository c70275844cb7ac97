#pragma once
// The Control Packets of a client that has its session.

#include "actors/clients/connection/wait_table.hpp"
#include "protocol/codec.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

namespace troupe::actors {

class client_access;
class connection;
class session;

/// Decodes each packet, has the ACL and the hooks decide about it, and gives it
/// to the session. It neither waits nor closes the connection, but returns what
/// has become of the packet. For the reactor's thread.
class packet_handler {
public:
  /// The parts of one client. Borrowed for one call.
  struct parts {
    connection& client;
    session& its_session;
    client_access& access;
    std::size_t buffered; ///< the bytes of input that the connection keeps
    bool is_taken_over;   ///< Another connection waits for the session.
  };

  /// A SUBSCRIBE may still be held by `client_link::may_subscribe`.
  struct handled {};
  /// The packet is to be handled again when the reason has ended.
  struct held {
    wait_reason reason;
  };
  /// The broker ends the connection.
  struct dismissal {
    enum class kind : std::uint8_t {
      violation, ///< The client has broken the protocol.
      refusal,
      /// A back end has failed. The packet in question is not acknowledged, and
      /// the end does not count as flapping.
      failure,
    };
    static dismissal violation(protocol::reason_code why, std::string cause) {
      return {kind::violation, why, std::move(cause)};
    }
    static dismissal acl_failure(bool is_busy);

    kind what;
    protocol::reason_code reason;
    std::string cause;
  };
  /// The client has sent DISCONNECT.
  struct farewell {
    protocol::reason_code reason;
    protocol::bytes_view user_properties; ///< lies in the packet
  };
  using result = std::variant<handled, held, dismissal, farewell>;

  /// @param alias_max  the Topic Alias Maximum of CONNACK; 0: it had none.
  /// @param outlives_connection  whether the CONNECT asked that of the session
  void begin(std::uint16_t alias_max, bool outlives_connection) noexcept {
    told_topic_alias_max_ = alias_max;
    outlives_connection_ = outlives_connection;
  }
  result handle(const parts& of, const protocol::frame& in);

  /// Whether the rest of the last SUBSCRIBE or UNSUBSCRIBE is for another turn.
  bool is_done_in_part() const noexcept { return done_in_part_; }
  std::uint64_t publishes() const noexcept { return publishes_; }

private:
  /// Whether this packet was held, or a part of it is done: it is counted and
  /// traced already.
  bool looks_again(const parts& of) const noexcept;
  result on_publish(const parts& of, const protocol::frame& in);
  std::optional<dismissal> resolve_alias(const parts& of,
                                         protocol::publish_packet& packet);
  result on_request(const parts& of, const protocol::frame& in);
  result on_disconnect(const parts& of, const protocol::frame& in) const;

  std::uint64_t publishes_ = 0;
  std::uint16_t told_topic_alias_max_ = 0;
  bool outlives_connection_ = false;
  bool done_in_part_ = false;
};

} // namespace troupe::actors
