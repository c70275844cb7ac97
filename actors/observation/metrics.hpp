#pragma once
// What the node counts. Every counter is raised where its event happens and
// none is derived from another.

#include "actors/observation/hop_histogram.hpp"
#include "actors/observation/overload_rules.hpp"
#include "protocol/client_session.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

namespace troupe::actors {

// name in `metrics`, EMQX's name, help
#define TROUPE_COUNTERS(X)                                                     \
  X(bytes_received, "bytes.received", "Bytes read from clients")               \
  X(bytes_sent, "bytes.sent", "Bytes written to clients")                      \
  X(packets_received, "packets.received", "MQTT packets received")             \
  X(packets_sent, "packets.sent", "MQTT packets sent")                         \
  X(connect_received, "packets.connect.received", "CONNECT packets received")  \
  X(connack_sent, "packets.connack.sent", "CONNACK packets sent")              \
  X(connack_error, "packets.connack.error",                                    \
    "CONNACK packets that refused a connection")                               \
  X(connack_auth_error, "packets.connack.auth_error",                          \
    "CONNACK packets that reported a failed authentication")                   \
  X(publish_received, "packets.publish.received", "PUBLISH packets received")  \
  X(publish_sent, "packets.publish.sent", "PUBLISH packets sent")              \
  X(publish_error, "packets.publish.error",                                    \
    "PUBLISH packets that violated the protocol")                              \
  X(publish_auth_error, "packets.publish.auth_error",                          \
    "PUBLISH packets to a topic that the client may not publish to")           \
  X(publish_quota, "packets.publish.quota_exceeded",                           \
    "PUBLISH packets that exceeded Receive Maximum or another limit")          \
  X(puback_received, "packets.puback.received", "PUBACK packets received")     \
  X(puback_sent, "packets.puback.sent", "PUBACK packets sent")                 \
  X(puback_missed, "packets.puback.missed",                                    \
    "PUBACK packets whose packet identifier was not in flight")                \
  X(pubrec_received, "packets.pubrec.received", "PUBREC packets received")     \
  X(pubrec_sent, "packets.pubrec.sent", "PUBREC packets sent")                 \
  X(pubrec_missed, "packets.pubrec.missed",                                    \
    "PUBREC packets whose packet identifier was not in flight")                \
  X(pubrel_received, "packets.pubrel.received", "PUBREL packets received")     \
  X(pubrel_sent, "packets.pubrel.sent", "PUBREL packets sent")                 \
  X(pubrel_missed, "packets.pubrel.missed",                                    \
    "PUBREL packets without a matching PUBLISH")                               \
  X(pubcomp_received, "packets.pubcomp.received", "PUBCOMP packets received")  \
  X(pubcomp_sent, "packets.pubcomp.sent", "PUBCOMP packets sent")              \
  X(pubcomp_missed, "packets.pubcomp.missed",                                  \
    "PUBCOMP packets whose packet identifier was not in flight")               \
  X(subscribe_received, "packets.subscribe.received",                          \
    "SUBSCRIBE packets received")                                              \
  X(subscribe_error, "packets.subscribe.error",                                \
    "Topic filters that were refused in a SUBACK")                             \
  X(suback_sent, "packets.suback.sent", "SUBACK packets sent")                 \
  X(unsubscribe_received, "packets.unsubscribe.received",                      \
    "UNSUBSCRIBE packets received")                                            \
  X(unsuback_sent, "packets.unsuback.sent", "UNSUBACK packets sent")           \
  X(pingreq_received, "packets.pingreq.received", "PINGREQ packets received")  \
  X(pingresp_sent, "packets.pingresp.sent", "PINGRESP packets sent")           \
  X(disconnect_received, "packets.disconnect.received",                        \
    "DISCONNECT packets received")                                             \
  X(disconnect_sent, "packets.disconnect.sent", "DISCONNECT packets sent")     \
  X(auth_received, "packets.auth.received", "AUTH packets received")           \
  X(auth_sent, "packets.auth.sent", "AUTH packets sent")                       \
  X(malformed, "packets.malformed",                                            \
    "Malformed packets, which closed their connection")                        \
  X(messages_received, "messages.received", "Messages accepted from clients")  \
  X(qos0_received, "messages.qos0.received",                                   \
    "QoS 0 messages accepted from clients")                                    \
  X(qos1_received, "messages.qos1.received",                                   \
    "QoS 1 messages accepted from clients")                                    \
  X(qos2_received, "messages.qos2.received",                                   \
    "QoS 2 messages accepted from clients")                                    \
  X(qos2_duplicates, "messages.qos2.duplicates",                               \
    "QoS 2 messages that had been received before")                            \
  X(qos0_sent, "messages.qos0.sent", "QoS 0 messages sent")                    \
  X(qos1_sent, "messages.qos1.sent", "QoS 1 messages sent for the first time") \
  X(qos2_sent, "messages.qos2.sent", "QoS 2 messages sent for the first time") \
  X(messages_resent, "messages.resent",                                        \
    "Messages sent again after a reconnect or after mqtt.retry_interval")      \
  X(messages_delivered, "messages.delivered", "Messages sent to receivers")    \
  X(messages_acked, "messages.acked", "Messages that receivers acknowledged")  \
  X(messages_delayed, "messages.delayed", "`$delayed` messages accepted")      \
  X(retained_refused, "messages.retained.refused",                             \
    "Messages that were delivered but not retained because of a size or "      \
    "count limit")                                                             \
  X(delayed_refused, "messages.delayed.refused",                               \
    "`$delayed` messages refused at delayed.max_delayed_messages")             \
  X(share_refused, "messages.share.refused",                                   \
    "Messages refused because their receivers have used their share of a "     \
    "nearly full disk, or their tenant its share of the storage")              \
  X(accepted_routed, "messages.publish.routed",                                \
    "Accepted messages that matched at least one subscription")                \
  X(accepted_unrouted, "messages.dropped.no_subscribers",                      \
    "Accepted messages that matched no subscription")                          \
  X(accepted_refused, "messages.publish.refused",                              \
    "Messages refused with a Reason Code")                                     \
  X(validation_succeeded, "messages.validation_succeeded",                     \
    "Messages and Wills that their schema validations let through")            \
  X(validation_failed, "messages.validation_failed",                           \
    "Messages and Wills that a schema validation refused")                     \
  X(accepted_too_late, "messages.dropped.taken_over",                          \
    "Messages that were not published because their client had already "       \
    "reconnected to another node")                                             \
  X(acked_committed, "messages.publish.acked.committed",                       \
    "PUBACK and PUBREC packets that waited for a commit")                      \
  X(acked_direct, "messages.publish.acked.direct",                             \
    "PUBACK and PUBREC packets for messages without a durable receiver")       \
  X(routed, "delivery.routed",                                                 \
    "Deliveries started, one for each matching subscriber")                    \
  X(drop_queue_full, "delivery.dropped.queue_full",                            \
    "Deliveries dropped because the subscriber's queue was full")              \
  X(drop_qos0, "delivery.dropped.qos0_msg",                                    \
    "QoS 0 deliveries dropped because the subscriber was too slow")            \
  X(drop_expired, "delivery.dropped.expired",                                  \
    "Deliveries dropped because the message had expired")                      \
  X(drop_too_large, "delivery.dropped.too_large",                              \
    "Deliveries dropped because the message exceeded the subscriber's "        \
    "Maximum Packet Size")                                                     \
  X(drop_no_local, "delivery.dropped.no_local",                                \
    "Deliveries to the publisher itself that were skipped because of No "      \
    "Local")                                                                   \
  X(drop_session_ended, "delivery.dropped.session_ended",                      \
    "Deliveries dropped because the session ended")                            \
  X(drop_refused, "delivery.dropped.refused",                                  \
    "Deliveries that the subscriber refused with a Reason Code")               \
  X(drop_share_member_gone, "delivery.dropped.share_member_gone",              \
    "QoS 2 deliveries of a shared subscription dropped because the member's "  \
    "session ended")                                                           \
  X(drop_not_allowed, "delivery.dropped.not_allowed",                          \
    "Deliveries dropped because the ACL no longer allows them")                \
  X(drop_over_share, "delivery.dropped.over_share",                            \
    "Deliveries that were not stored because the subscriber has used its "     \
    "share of a nearly full disk")                                             \
  X(drop_unsubscribed, "delivery.dropped.unsubscribed",                        \
    "Stored messages dropped because the subscriber unsubscribed before it "   \
    "had read them")                                                           \
  X(handed_over, "delivery.handed_over",                                       \
    "Deliveries that a session handed to another member of its group or back " \
    "to its shard")                                                            \
  X(suspended, "delivery.suspended",                                           \
    "Deliveries kept for a durable session that went offline")                 \
  X(resumed, "delivery.resumed",                                               \
    "Deliveries that a resumed session continued")                             \
  X(stream_delivered, "streams.delivered",                                     \
    "Messages that MQTT clients have read from streams")                       \
  X(stream_pages, "streams.pages",                                             \
    "Pages of streams that were requested for MQTT clients")                   \
  X(stream_evictions, "streams.evictions",                                     \
    "Times that a slow MQTT reader of a stream gave its pages' memory back")   \
  X(stream_gaps, "streams.gaps",                                               \
    "Times that a stream's retention has overtaken an MQTT client")            \
  X(catch_up_skipped, "delivery.catch_up_skipped",                             \
    "Live deliveries that a session skipped because it was reading its "       \
    "backlog from storage")                                                    \
  X(shared_recalled, "delivery.shared_recalled",                               \
    "Messages that a shared group took back from slow members' prefetch")      \
  X(shared_pauses, "overload.shared_pauses",                                   \
    "Pauses of publishers that this node asked for, so that the prompt "       \
    "members of shared groups catch up")                                       \
  X(shared_redelivered, "messages.shared.redelivered",                         \
    "Messages given to another member of their group")                         \
  X(client_connect, "client.connect", "CONNECT packets processed")             \
  X(client_connected, "client.connected", "Connections accepted")              \
  X(client_disconnected, "client.disconnected",                                \
    "Accepted connections that have ended")                                    \
  X(client_subscribe, "client.subscribe",                                      \
    "Topic filters that clients subscribed to")                                \
  X(client_unsubscribe, "client.unsubscribe",                                  \
    "Topic filters that clients unsubscribed from")                            \
  X(session_created, "session.created", "Sessions created")                    \
  X(session_resumed, "session.resumed", "Sessions resumed")                    \
  X(session_takenover, "session.takenover", "Sessions taken over")             \
  X(session_discarded, "session.discarded", "Sessions ended by Clean Start")   \
  X(session_terminated, "session.terminated", "Sessions ended")                \
  X(session_reclaimed, "session.reclaimed",                                    \
    "Idle MQTT 3 sessions ended for room on a low disk or in a tenant")        \
  X(authentication_success, "authentication.success",                          \
    "Successful authentications")                                              \
  X(authentication_anonymous, "authentication.success.anonymous",              \
    "Successful authentications of anonymous clients")                         \
  X(connect_banned, "client.refused.banned",                                   \
    "Connections refused because of a ban")                                    \
  X(connect_locked, "client.refused.locked",                                   \
    "Connections refused after too many wrong passwords")                      \
  X(connect_other_user, "client.refused.other_user",                           \
    "Connections refused because the session belongs to another user")         \
  X(authorization_denied_publish, "authorization.deny.publish",                \
    "Messages and Wills that the ACL denied")                                  \
  X(authorization_denied_subscribe, "authorization.deny.subscribe",            \
    "Subscriptions that the ACL denied")                                       \
  X(authorization_cache_hit, "authorization.cache_hit",                        \
    "ACL checks answered from the cache")                                      \
  X(authorization_cache_miss, "authorization.cache_miss",                      \
    "ACL checks that evaluated the ACL rules")                                 \
  X(ended_banned, "client.ended.banned", "Connections ended by a new ban")     \
  X(ended_account, "client.ended.account",                                     \
    "Connections closed because their user was changed or deleted")            \
  X(ended_revoked, "client.ended.revoked",                                     \
    "Connections closed because their certificate was revoked")                \
  X(ended_expired, "client.ended.expired",                                     \
    "Clients disconnected because their token or login expired")               \
  X(authentication_error, "authentication.error",                              \
    "Logins refused because a back end failed, was busy or timed out")         \
  X(authorization_error, "authorization.error",                                \
    "Authorization checks in which a source failed, was busy or timed out")    \
  X(ended_subscription, "client.ended.subscription",                           \
    "Connections closed because the ACL no longer allows one of their "        \
    "subscriptions")                                                           \
  X(flapping, "client.flapping", "Clients banned for reconnecting too often")  \
  X(lenient_header_flags, "lenient.header_flags",                              \
    "Repaired packets with wrong flags in the fixed header")                   \
  X(lenient_padded_length, "lenient.padded_length",                            \
    "Repaired packets with a length that was not in its shortest form")        \
  X(lenient_packet_id_zero, "lenient.packet_id_zero",                          \
    "Accepted packets with the Packet Identifier 0")                           \
  X(lenient_protocol_level, "lenient.protocol_level",                          \
    "Repaired CONNECT packets with stray bits in the protocol level")          \
  X(lenient_will_flags, "lenient.will_flags",                                  \
    "CONNECT packets whose Will QoS or Will Retain was ignored")               \
  X(lenient_lone_password, "lenient.lone_password",                            \
    "Accepted MQTT 3 CONNECT packets with a password but no user name")        \
  X(lenient_long_client_id, "lenient.long_client_id",                          \
    "Accepted MQTT 3.1 CONNECT packets with a long client ID")                 \
  X(lenient_invalid_text, "lenient.invalid_text",                              \
    "Repaired CONNECT packets with a name that was not UTF-8")                 \
  X(lenient_invalid_property, "lenient.invalid_property",                      \
    "Repaired packets with a misplaced, repeated or invalid property")         \
  X(lenient_unknown_reason, "lenient.unknown_reason",                          \
    "Repaired packets with a reason code that their type does not have")       \
  X(lenient_option_bits, "lenient.option_bits",                                \
    "Repaired SUBSCRIBE packets with invalid options")                         \
  X(lenient_trailing_bytes, "lenient.trailing_bytes",                          \
    "Repaired packets with bytes behind their last topic filter")              \
  X(lenient_ack_type, "lenient.ack_type",                                      \
    "Accepted acknowledgements of the wrong type for their QoS")               \
  X(lenient_topic_alias, "lenient.topic_alias",                                \
    "Accepted Topic Aliases above the announced maximum")                      \
  X(lenient_denied_will, "lenient.denied_will",                                \
    "Wills that were dropped instead of refusing their client")                \
  X(paced, "client.paced", "Times that a client reached a rate limit")         \
  X(authentication_failure, "authentication.failure",                          \
    "Failed authentications")                                                  \
  X(overload_shed, "overload.shed",                                            \
    "QoS 0 messages to slow subscribers dropped because of overload")          \
  X(overload_slowed, "overload.slowed",                                        \
    "Times that reading from a client was paused because of overload "         \
    "(backpressure)")                                                          \
  X(overload_ended, "overload.sessions_ended",                                 \
    "Clients disconnected because the queues had used up their memory")        \
  X(overload_refused, "overload.refused",                                      \
    "Connections refused because of overload or low memory")                   \
  X(drain_disconnected, "drain.disconnected",                                  \
    "Clients that a drain or rebalance sent to another node")                  \
  X(drain_refused, "drain.refused",                                            \
    "Connections refused because the node is drained")                         \
  X(slow_deliveries, "slow_subs.deliveries",                                   \
    "Deliveries that took longer than slow_subs.threshold")                    \
  X(close_idle, "connections.closed.no_connect",                               \
    "Connections closed because no CONNECT arrived in time")                   \
  X(close_keepalive, "connections.closed.keep_alive",                          \
    "Connections closed because their Keep Alive expired")                     \
  X(close_send_timeout, "connections.closed.send_timeout",                     \
    "Connections closed because the client stopped reading")                   \
  X(close_error, "connections.closed.socket_error",                            \
    "Connections closed because of a socket error")                            \
  X(accept_total, "connections.accepted", "TCP connections accepted")          \
  X(tls_full, "connections.tls.full", "TLS handshakes with a new session")     \
  X(tls_resumed, "connections.tls.resumed",                                    \
    "TLS handshakes that resumed a session")                                   \
  X(handshake_failed, "connections.handshake.failed",                          \
    "Connections whose TLS, WebSocket or PROXY handshake failed")              \
  X(handshake_timeout, "connections.handshake.timeout",                        \
    "Connections whose TLS, WebSocket or PROXY handshake timed out")           \
  X(ocsp_good, "ocsp.response.received",                                       \
    "OCSP responses that were fetched and are stapled")                        \
  X(ocsp_failed, "ocsp.response.failed",                                       \
    "OCSP responses that could not be fetched or used")                        \
  X(transport_failed, "connections.transport.failed",                          \
    "Connections closed because of a TLS or WebSocket protocol error")         \
  X(accept_refused_limit, "connections.refused.limit",                         \
    "TCP connections refused because of max_connections")                      \
  X(accept_refused_rate, "connections.refused.rate",                           \
    "TCP connections delayed because of max_conn_rate")                        \
  X(accept_failed, "connections.refused.resources",                            \
    "TCP connections refused for lack of file descriptors or memory")          \
  X(reads, "reactor.reads", "Reads of client sockets")                         \
  X(writes, "reactor.writes", "Writes to client sockets")                      \
  X(write_blocked, "reactor.writes.blocked",                                   \
    "Writes that found the socket's buffer full")                              \
  X(batches_sent, "reactor.batches.sent", "Batches sent to other reactors")    \
  X(batch_items_sent, "reactor.batches.items",                                 \
    "Items in the batches sent to other reactors")                             \
  X(credit_stalls, "reactor.credit.stalls",                                    \
    "Event loop iterations that read no sockets because of backpressure from " \
    "another reactor")                                                         \
  X(mails, "actors.mails", "Messages taken from mailboxes of pinned actors")   \
  X(match_cache_hits, "index.cache.hits", "Topics found in the match cache")   \
  X(match_cache_misses, "index.cache.misses",                                  \
    "Topics that were not in the match cache")                                 \
  X(unlogged_sent, "cluster.unlogged.sent",                                    \
    "Messages that this node has published without the log")                   \
  X(unlogged_repeated, "cluster.unlogged.repeated",                            \
    "Unlogged messages sent again after a change of leader or a lost link")    \
  X(unlogged_returned, "cluster.unlogged.returned",                            \
    "Unlogged messages that the shard's leader returned to be logged")         \
  X(unlogged_relayed, "cluster.unlogged.relayed",                              \
    "Unlogged messages that this node has relayed as a shard's leader")        \
  X(unlogged_duplicates, "cluster.unlogged.duplicates",                        \
    "Repeated messages that this node dropped because it had had them")        \
  X(feed_bytes_sent, "cluster.feed.bytes_sent",                                \
    "Bytes of feed frames, requests and unlogged messages sent to other "      \
    "nodes")                                                                   \
  X(feed_frames_sent, "cluster.feed.frames_sent",                              \
    "Feed frames that this node has sent to other nodes as a shard's leader")  \
  X(feed_requests_sent, "cluster.feed.requests_sent",                          \
    "Feed requests and batches of unlogged messages sent to other nodes")      \
  X(feed_gaps, "cluster.feed.gaps",                                            \
    "Times that this node missed a part of a shard's feed")                    \
  X(requests_stalled, "cluster.requests.stalled",                              \
    "Connections closed because a request had no answer for a minute")         \
  X(feed_behind_marks, "cluster.feed.behind_marks",                            \
    "Times that this node, as a shard's leader, stopped waiting for a silent " \
    "node")                                                                    \
  X(feed_order_waivers, "cluster.feed.order_waivers",                          \
    "Times that this node, as a leader, found a node later than "              \
    "cluster.order_wait")                                                      \
  X(claims_early, "claims.early",                                              \
    "Clients of this node that got CONNACK before their claim was committed")  \
  X(claims_early_withdrawn, "claims.early.withdrawn",                          \
    "Early claims that this leader never logged, because the client had left") \
  X(claims_early_lost, "claims.early.lost",                                    \
    "Early claims that another connection took over before their commit")      \
  X(shard_commands, "shard.commands", "Commands applied to shards")            \
  X(shard_entries, "shard.entries", "Log entries committed")                   \
  X(shard_queries, "shard.queries",                                            \
    "Queries about stored state that this node has sent to shards")            \
  X(shard_queries_failed, "shard.queries.failed",                              \
    "Queries that failed because their shard was unavailable")                 \
  X(shard_unlogged, "shard.commands.unlogged",                                 \
    "Commands applied to shards without a log entry")

/// Pinned actors whose mailboxes carry work, for their own figures.
enum class actor_kind : std::uint8_t {
  other, ///< connections, sessions and listeners: called directly, little mail
  dispatcher,
  shard_actor,
};
inline constexpr std::array<std::string_view, 3> actor_kind_names{
  "other", "dispatcher", "topic_shard"};

/// What the actors of one kind did on one reactor.
struct kind_metrics {
  std::atomic<std::uint64_t> runs{0};        ///< times one had mail
  std::atomic<std::uint64_t> mails{0};       ///< messages in all
  std::atomic<std::uint64_t> deepest{0};     ///< most found in one mailbox
  std::atomic<std::uint64_t> nanoseconds{0}; ///< spent on them
};

/// The counters of one reactor: written by its thread, read by any.
struct metrics {
#define TROUPE_DECLARE(name, dotted, help) std::atomic<std::uint64_t> name{0};
  TROUPE_COUNTERS(TROUPE_DECLARE)
#undef TROUPE_DECLARE

  std::array<kind_metrics, actor_kind_names.size()> kinds;

  std::atomic<std::int64_t> connections{0}; ///< gauges
  std::atomic<std::int64_t> sessions{0};
  std::atomic<std::int64_t> subscriptions{0};
  std::atomic<std::int64_t> in_flight{0};
  std::atomic<std::int64_t> queued{0};
  std::atomic<std::int64_t> retained{0};
  std::atomic<std::int64_t> delayed{0};
  std::atomic<std::int64_t> stored{0};
  std::atomic<std::int64_t> backlog_bytes{0};
  std::atomic<std::int64_t> resident_rows{0};
  std::atomic<std::int64_t> offline_sessions{0};
  /// Bytes that wait: in shards to be committed, in the queues of sessions that
  /// are connected, and for sockets that take no more.
  std::atomic<std::int64_t> uncommitted_bytes{0};
  std::atomic<std::int64_t> queued_bytes{0};
  std::atomic<std::int64_t> queued_copies{0}; ///< see `count_waiting`
  std::atomic<std::int64_t> unsent_bytes{0};
  std::atomic<std::int64_t> blocked{0};        ///< such sockets
  std::atomic<std::int64_t> overload_level{0}; ///< of the first reactor only
  /// See `publish_window::figures`.
  std::atomic<std::int64_t> commit_load{0};
  std::atomic<std::int64_t> congested_shards{0};
  std::atomic<std::int64_t> publishers_waiting{0};
  /// See `reactor_load`.
  std::atomic<std::uint64_t> shard_messages{0};
  std::atomic<std::uint32_t> busy_permille{0};
  /// These two include the time in which shard 0's rows are being read.
  std::atomic<std::uint32_t> shard_permille{0};
  std::atomic<std::uint64_t> message_ns{0};
  std::array<std::atomic<std::uint64_t>, slowed_by_names.size()>
    publishers_slowed{};

  std::array<hop_histogram, hop_names.size()> hops;
  hop_histogram& of(hop which) noexcept {
    return hops[static_cast<std::size_t>(which)];
  }
};

struct counter_description {
  std::string_view dotted; ///< EMQX's form
  std::string_view help;
  std::atomic<std::uint64_t> metrics::* member;
};
/// Every counter, in the order of declaration.
inline constexpr auto counter_descriptions =
  std::to_array<counter_description>({
#define TROUPE_DESCRIBE(name, dotted, help) {dotted, help, &metrics::name},
    TROUPE_COUNTERS(TROUPE_DESCRIBE)
#undef TROUPE_DESCRIBE
  });

/// Adds to a counter of this thread.
template <class T>
[[gnu::always_inline]] inline void count(std::atomic<T>& counter,
                                         T by = 1) noexcept {
  counter.store(counter.load(std::memory_order_relaxed) + by,
                std::memory_order_relaxed);
}

/// The sum of a gauge of all reactors. Its parts are read at different moments,
/// so a negative sum counts as 0.
std::uint64_t gauge_total(const auto& reactors,
                          std::atomic<std::int64_t> metrics::* gauge) noexcept {
  std::int64_t sum = 0;
  for (const auto& on : reactors)
    sum += (on->numbers().*gauge).load(std::memory_order_relaxed);
  return sum < 0 ? 0 : static_cast<std::uint64_t>(sum);
}

/// In traces: `queue_full`.
std::string_view name_of(protocol::drop_reason why) noexcept;

/// Counts one message that was dropped for `why`.
void count_drop(metrics& into, protocol::drop_reason why,
                std::uint64_t by = 1) noexcept;

} // namespace troupe::actors
