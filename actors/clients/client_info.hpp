#pragma once
// What operators are told about connected clients.

#include "auth/client_attributes.hpp"
#include "protocol/control_packet.hpp"
#include "shard/records.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::actors {

struct client_info {
  std::string client_id;
  std::string peer;
  std::string listener;
  std::string user_name;
  protocol::protocol_version version{};
  bool clean_start = true;
  std::uint16_t keep_alive = 0;
  std::uint32_t expiry_interval = 0;
  std::size_t subscriptions = 0;
  std::size_t in_flight = 0;
  std::size_t queued = 0; ///< in memory
  /// Shards store further messages for the client behind these positions.
  std::vector<shard::cursor> unread{};
  std::size_t awaiting_release = 0;
  std::uint64_t received = 0;       ///< PUBLISH packets
  std::uint64_t sent = 0;           ///< likewise
  std::uint64_t bytes_received = 0; ///< of MQTT
  std::uint64_t bytes_sent = 0;     ///< likewise
  std::int64_t connected_at_ms = 0; ///< as `connection::connected_at_ms`
  std::chrono::seconds connected_for{0};
  std::chrono::milliseconds blocked_for{0}; ///< its socket takes nothing
  std::string mountpoint;
  std::string tenant; ///< empty: none
  bool superuser = false;
  bool paced = false;              ///< it sent more than it may, and waits
  std::string certificate_name;    ///< of a TLS client
  std::string certificate_subject; ///< likewise
  std::string tls_version;         ///< empty: no TLS
  std::string tls_cipher;
  auth::client_attributes attributes;
  std::string authenticator; ///< that accepted the client; empty: none did
  std::string accepted_because;
  std::int64_t login_expires_at_ms = 0; ///< since 1970; 0: never
  /// As `client_deviations::counts`.
  std::vector<std::pair<std::string_view, std::uint64_t>> deviations{};
};

/// A subscription of a connected client.
struct subscription_info {
  std::string share_name;
  std::string filter;
  protocol::subscription_options options;
  std::uint32_t identifier = 0;
  protocol::sent_filters_ptr sent{};
};

/// A stored subscription as a connected client would show it.
inline subscription_info info_of(const shard::subscription_record& stored) {
  return {stored.exclusive ? "$exclusive" : stored.share_name, stored.filter,
          stored.options, stored.identifier, stored.sent};
}

} // namespace troupe::actors
