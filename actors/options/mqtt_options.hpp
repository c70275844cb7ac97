#pragma once
// `mqtt.*`, `retainer.*`, `delayed.*`, `durable.*`: what holds for clients.

#include "protocol/auto_subscription.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::actors {

class topic_rewrites;

/// How a shared group picks the member for a message; EMQX's names.
enum class share_strategy : std::uint8_t {
  random,
  round_robin,
  round_robin_per_group,
  sticky,
  local,
  hash_clientid,
  hash_topic,
};

/// The clients that get one copy of a message for each matching subscription.
enum class copy_clients : std::uint8_t { none, mqtt5, all };

/// `mqtt.*`: what the standard leaves open, and limits.
struct mqtt_options {
  std::chrono::milliseconds idle_timeout{15'000};
  std::uint32_t max_packet_size = 1'048'576;
  std::uint32_t max_connect_size = 131'072; ///< of a CONNECT
  std::uint32_t max_clientid_len = 65'535;
  std::uint32_t max_topic_levels = 128;
  std::uint16_t max_topic_alias = 65'535;
  std::size_t max_topic_alias_bytes = 1'048'576; ///< of a client's topics
  std::uint16_t max_topic_alias_out = 16;
  bool empty_clientid_allowed = true;
  std::uint16_t receive_maximum = 65'535;
  std::uint16_t max_inflight = 32;
  std::uint16_t retry_interval_s = 0; ///< before MQTT 5.0; 0: never
  std::uint16_t max_awaiting_rel = 100;
  std::uint8_t max_qos_allowed = 2;
  bool retain_available = true;
  bool wildcard_subscription = true;
  bool shared_subscription = true;
  bool exclusive_subscription = false;
  bool ignore_loop_deliver = false;
  copy_clients copy_per_subscription = copy_clients::none;
  bool strict_clientid_length_3_1 = true;
  bool upgrade_qos = false;
  bool mqueue_store_qos0 = true;
  bool offline_qos0 = false;
  share_strategy shared_subscription_strategy = share_strategy::round_robin;
  std::uint32_t shared_ack_timeout_s = 0; ///< 0: none
  std::uint16_t server_keepalive = 0;     ///< seconds, 0: the client's own
  std::uint16_t max_keepalive = 0;        ///< seconds, 0: no limit
  double keepalive_multiplier = 1.5;
  /// Of clients before MQTT 5.0 with Clean Session 0; seconds.
  std::uint32_t session_expiry_interval = 0xFFFF'FFFD; ///< `shard::open_ended`
  std::uint32_t max_session_expiry_interval = 0xFFFF'FFFF;
  bool session_owner_check = true; ///< a session is of the user who made it
  std::uint32_t message_expiry_interval = 0xFFFF'FFFF; ///< at most; seconds
  /// The operator's limits, at which any message is dropped; 0: no limit.
  std::optional<std::size_t> max_mqueue_len{};
  std::optional<std::size_t> max_mqueue_bytes{};
  /// Without them, a queue counts as full at these sizes. It then takes neither
  /// QoS 0 nor stored messages, but all others.
  std::size_t auto_mqueue_len = 1'000;
  std::size_t auto_mqueue_bytes = 16'777'216;
  std::size_t max_subscriptions = 0; ///< per session, 0: no limit
  std::string response_information;
  bool retainer_enable = true;
  std::size_t retainer_max_payload_size = 268'435'456;
  std::size_t retainer_max_messages = 0;
  std::uint32_t retainer_expiry_s = 0; ///< 0: never
  bool delayed_enable = true;
  bool acl_sees_delayed_prefix = false;
  bool acl_sees_rewritten_filter = false;
  std::size_t delayed_max_messages = 0;
  /// Kept for those who are away, 0: no limit. Bytes: of a filter in a shard;
  /// of all together if nothing is kept on disk.
  std::size_t stored_bytes_max = 0;
  std::chrono::seconds stored_age_max{0};
  std::uint32_t group_grace_s = 300; ///< see `shard::group_member_command`
  std::vector<protocol::auto_subscription> auto_subscriptions{};
  std::shared_ptr<const topic_rewrites> rewrites{}; ///< null: no rules

  /// Topic Alias Maximum as clients are told: so many topics of any length keep
  /// within `max_topic_alias_bytes`, which nobody could tell them.
  std::uint16_t told_topic_alias_maximum() const noexcept {
    const auto longest =
      std::min<std::size_t>(max_packet_size, 65'535); // of a topic
    return static_cast<std::uint16_t>(std::min<std::size_t>(
      max_topic_alias,
      std::max<std::size_t>(1, max_topic_alias_bytes / longest)));
  }
  /// Maximum Packet Size as clients are told: some read it as a Remaining
  /// Length, which has four bytes of seven bits.
  std::uint32_t told_maximum_packet_size() const noexcept {
    return std::min<std::uint32_t>(max_packet_size, 268'435'455);
  }
  /// The sizes at which a queue counts as full; 0: it never does.
  std::size_t queue_length() const noexcept {
    return max_mqueue_len.value_or(auto_mqueue_len);
  }
  std::size_t queue_bytes() const noexcept {
    return max_mqueue_bytes.value_or(auto_mqueue_bytes);
  }
  bool retains() const noexcept { return retain_available && retainer_enable; }
  /// Publications at QoS 1 and 2 that a client of MQTT 5.0 may have unfinished,
  /// as CONNACK tells it. One that keeps to it is within both limits.
  std::uint16_t told_receive_maximum() const noexcept {
    return max_awaiting_rel == 0 ? receive_maximum
                                 : std::min(receive_maximum, max_awaiting_rel);
  }
};

} // namespace troupe::actors
