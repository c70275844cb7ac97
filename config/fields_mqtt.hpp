#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of `[mqtt]`.
namespace troupe::config {

template <>
inline constexpr std::string_view about<mqtt> =
  "Limits, and the choices that the MQTT standards leave to a server. A change "
  "applies to new connections.";

template <>
inline const auto fields<mqtt> = field_list{
  field{&mqtt::idle_timeout,
        "idle_timeout",
        {10ms, 24h},
        reload::hot,
        "How long a new connection may take to send its CONNECT packet."},
  field{
    &mqtt::max_packet_size,
    "max_packet_size",
    {byte_size{32}, 256_MB},
    reload::hot,
    "Maximum size of a packet from a client, including the fixed header. MQTT "
    "5 clients are told the limit. A larger packet closes the connection. "
    "A cluster allows at most 8MB."},
  field{&mqtt::max_connect_size,
        "max_connect_size",
        {1_KB, 256_MB},
        reload::hot,
        "Maximum size of a CONNECT packet, including its Will; "
        "mqtt.max_packet_size applies as well. It limits the memory that an "
        "unauthenticated client can use."},
  field{&mqtt::max_clientid_len,
        "max_clientid_len",
        {23, 65'535, "bytes"},
        reload::hot,
        "Maximum length of a client identifier."},
  field{&mqtt::max_topic_levels,
        "max_topic_levels",
        {1, 65'535, "levels"},
        reload::hot,
        "Maximum number of levels in a topic name or a topic filter."},
  field{&mqtt::max_topic_alias,
        "max_topic_alias",
        {0, 65'535, "aliases"},
        reload::hot,
        "The Topic Alias Maximum for MQTT 5 clients, which is the number of "
        "aliases that a client may define. 0 disables topic aliases."},
  field{
    &mqtt::max_topic_alias_bytes,
    "max_topic_alias_bytes",
    {1_KB, 256_MB},
    reload::hot,
    "Maximum memory for the topic aliases of one connection. The Topic Alias "
    "Maximum is lowered to fit, counting 65,535 bytes for each alias."},
  field{
    &mqtt::max_topic_alias_out,
    "max_topic_alias_out",
    {0, 65'535, "aliases"},
    reload::hot,
    "Maximum number of topic aliases that the broker defines on a connection "
    "whose client allows them. With 0 it always sends the full topic name."},
  field{&mqtt::empty_clientid_allowed, "empty_clientid_allowed", reload::hot,
        "Whether a client may connect with an empty identifier and have one "
        "assigned. Otherwise it is refused as the standards specify."},
  field{&mqtt::strict_clientid_length_3_1, "strict_clientid_length_3_1",
        reload::hot,
        "Whether the identifiers of MQTT 3.1 clients must have 1 to 23 "
        "characters, as that version requires."},
  field{&mqtt::retain_available, "retain_available", reload::hot,
        "Whether clients may publish retained messages."},
  field{&mqtt::wildcard_subscription, "wildcard_subscription", reload::hot,
        "Whether topic filters may have the wildcards + and #."},
  field{&mqtt::shared_subscription, "shared_subscription", reload::hot,
        "Whether clients may subscribe to $share/{group}/{filter}."},
  field{&mqtt::exclusive_subscription, "exclusive_subscription", reload::hot,
        "Whether clients may subscribe to $exclusive/{topic}, which one "
        "client at a time can hold."},
  field{&mqtt::shared_subscription_strategy, "shared_subscription_strategy",
        reload::hot,
        "How a shared subscription chooses the member that receives a message. "
        "random: any member. round_robin: each in turn, per publisher. "
        "round_robin_per_group: each in turn, across the group. sticky: the "
        "same member until it leaves. local: one on the publisher's reactor, "
        "if there is one. hash_clientid and hash_topic: always the same member "
        "for a publisher or for a topic. With sticky and the hashes, a message "
        "waits for a full member; the others choose a member with room."},
  field{&mqtt::shared_ack_timeout,
        "shared_ack_timeout",
        {1s, 12h},
        reload::hot,
        "How long a member of a shared group may leave its oldest message "
        "unacknowledged. It is then disconnected, and other members get its "
        "QoS 1 messages and its unsent ones."},
  field{&mqtt::ignore_loop_deliver, "ignore_loop_deliver", reload::hot,
        "Whether MQTT 3.1 and 3.1.1 clients do not receive their own messages, "
        "as with No Local in MQTT 5."},
  field{&mqtt::copy_per_subscription, "copy_per_subscription", reload::hot,
        "Which clients get one copy of a message for each subscription that "
        "matches it: none, those of MQTT 5, or all. The others get one copy "
        "with the highest QoS and all Subscription Identifiers. Node-RED needs "
        "separate copies."},
  field{&mqtt::server_keepalive,
        "server_keepalive",
        {1, 65'535, "seconds"},
        reload::hot,
        "The Server Keep Alive, which MQTT 5 clients must use instead of their "
        "own Keep Alive.",
        "disabled"},
  field{&mqtt::max_keepalive,
        "max_keepalive",
        {1, 65'535, "seconds"},
        reload::hot,
        "Maximum Keep Alive. An MQTT 5 client that asks for more, or for none, "
        "is told to use this value. An MQTT 3 client cannot be told, and is "
        "refused."},
  field{&mqtt::keepalive_multiplier,
        "keepalive_multiplier",
        {1.0, 10.0, "keep alive intervals"},
        reload::hot,
        "How long a client may be silent before it is disconnected, as a "
        "multiple of its Keep Alive. The standards specify 1.5."},
  field{
    &mqtt::session_expiry_interval,
    "session_expiry_interval",
    {0s, 4'294'967'294s},
    reload::hot,
    "How long the session of an offline MQTT 3.1 or 3.1.1 client is kept, "
    "if the client connected without Clean Session. With infinity, a session "
    "that has been offline for over two hours is ended only to make room on a "
    "low disk or at its tenant's limit. A duration always holds."},
  field{&mqtt::max_session_expiry_interval,
        "max_session_expiry_interval",
        {0s, 4'294'967'294s},
        reload::hot,
        "Maximum Session Expiry Interval for MQTT 5 clients. A client that "
        "asks for more is told the granted value."},
  field{&mqtt::session_owner_check, "session_owner_check", reload::hot,
        "Whether a session belongs to the user and mountpoint that created it, "
        "so that other users are refused with its client identifier. Set this "
        "to false if the user names of devices change: another user then takes "
        "the session over, or starts a new one behind another mountpoint."},
  field{&mqtt::client_attrs_init, "client_attrs_init", reload::hot,
        "Client attributes that are computed before the login. Each entry has "
        "an expression, such as nth(1, tokens(clientid, '.')), and the "
        "attribute's name as set_as_attr. Applies to new connections."},
  field{&mqtt::message_expiry_interval,
        "message_expiry_interval",
        {1s, 4'294'967'295s},
        reload::hot,
        "How long messages without a Message Expiry Interval of their own "
        "may wait for a subscriber."},
  field{&mqtt::max_qos_allowed,
        "max_qos_allowed",
        {0, 2},
        reload::hot,
        "Maximum QoS with which clients may publish. Subscriptions are granted "
        "at most this QoS."},
  field{
    &mqtt::upgrade_qos, "upgrade_qos", reload::hot,
    "Whether a message is delivered with the QoS of the subscription even if "
    "it was published with a lower QoS. This deviates from the standards."},
  field{&mqtt::receive_maximum,
        "receive_maximum",
        {1, 65'535, "publications"},
        reload::hot,
        "The Receive Maximum for MQTT 5 clients, which is the number of "
        "unacknowledged QoS 1 and 2 messages that one client may publish."},
  field{&mqtt::max_awaiting_rel,
        "max_awaiting_rel",
        {1, 65'535, "publications"},
        reload::hot,
        "Maximum number of QoS 2 messages from one MQTT 5 client that may wait "
        "for their PUBREL. The client is told the smaller of this and "
        "mqtt.receive_maximum. Neither limit applies to older clients, which "
        "cannot be told."},
  field{
    &mqtt::max_inflight,
    "max_inflight",
    {1, 65'535, "messages"},
    reload::hot,
    "Maximum number of unacknowledged QoS 1 and 2 messages in flight to one "
    "client. A smaller Receive Maximum of the client takes precedence."},
  field{&mqtt::retry_interval,
        "retry_interval",
        {1s, 12h},
        reload::hot,
        "How long an MQTT 3.1 or 3.1.1 client may leave a PUBLISH or PUBREL "
        "unanswered before it is sent again on the same connection. MQTT 5 "
        "allows that only after a reconnect."},
  field{&mqtt::max_mqueue_len,
        "max_mqueue_len",
        {1, 10'000'000, "messages"},
        reload::hot,
        "Maximum number of messages queued in memory for one connected client. "
        "At a limit that you set, the oldest message is dropped, QoS 0 first. "
        "With auto, only QoS 0 messages are dropped, at 1,000, and "
        "overload.node_bytes bounds the others. A durable session loses no "
        "stored message: it reads it from storage later."},
  field{&mqtt::max_mqueue_bytes,
        "max_mqueue_bytes",
        {1_KB, 65'536_MB},
        reload::hot,
        "Maximum size of one client's queue, counting topics and payloads. "
        "Messages are dropped as for mqtt.max_mqueue_len. With auto, only QoS "
        "0 messages are dropped, at 16 MB."},
  field{&mqtt::mqueue_store_qos0, "mqueue_store_qos0", reload::hot,
        "Whether QoS 0 messages are queued for a slow connected client instead "
        "of being dropped. See mqtt.offline_qos0 for offline clients."},
  field{&mqtt::offline_qos0, "offline_qos0", reload::hot,
        "Whether durable sessions also get the messages that they have missed "
        "at QoS 0. Those are then written to the disk like QoS 1 messages. It "
        "needs mqtt.mqueue_store_qos0, and applies to new subscriptions that "
        "are not shared."},
  field{&mqtt::max_subscriptions,
        "max_subscriptions",
        {1, 1'000'000'000, "subscriptions"},
        reload::hot,
        "Maximum number of subscriptions of one client. Further subscriptions "
        "are refused with 0x97 (Quota exceeded)."},
  field{&mqtt::response_information,
        "response_information",
        {0, 65'535, "bytes"},
        reload::hot,
        "The Response Information for MQTT 5 clients that request it, usually "
        "the prefix of their response topics. None is sent if this is empty."}};

} // namespace troupe::config
