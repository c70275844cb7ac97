#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of listeners and of the services around the broker.
namespace troupe::config {

template <>
inline constexpr std::string_view about<settings::top_level> =
  "Settings that come before the first section of the file.";

template <>
inline const auto fields<settings::top_level> = field_list{
  field{&settings::top_level::allow_anonymous, "allow_anonymous", reload::hot,
        "Whether clients without a user name or certificate may connect. While "
        "neither users nor certificates are configured, loopback addresses and "
        "Unix sockets accept such clients regardless of this setting."},
  field{&settings::top_level::imported_rules_file,
        "imported_rules_file",
        {0, 4'096, "bytes"},
        reload::cold,
        "Path of a file from `troupe import` with connectors, actions, "
        "sources, rules, schemas and validations. Each is stored once, before "
        "the listeners open, and is then changed or deleted with the HTTP "
        "API."}};

template <>
inline constexpr std::string_view about<retainer> = "Retained messages.";

template <>
inline const auto fields<retainer> = field_list{
  field{&retainer::enable, "enable", reload::hot,
        "Whether messages are retained. If not, RETAIN in a publication has "
        "no effect."},
  field{&retainer::max_payload_size,
        "max_payload_size",
        {byte_size{0}, 256_MB},
        reload::hot,
        "Largest payload that is retained; larger ones are only delivered."},
  field{&retainer::max_retained_messages,
        "max_retained_messages",
        {0, 1'000'000'000'000, "messages"},
        reload::hot,
        "Maximum number of retained messages. Messages on further topics are "
        "not retained. 0 means no limit."},
  field{&retainer::msg_expiry_interval,
        "msg_expiry_interval",
        {0s, 87'600h},
        reload::hot,
        "How long a message without an expiry stays retained; 0s means for "
        "ever. Its copies for subscribers do not expire. Applies to new "
        "messages."}};

template <>
inline constexpr std::string_view about<delayed> =
  "Publications to `$delayed/{seconds}/{topic}`.";

template <>
inline const auto fields<delayed> =
  field_list{field{&delayed::enable, "enable", reload::hot,
                   "Whether delayed messages are accepted, and published to "
                   "their topic after the delay."},
             field{&delayed::max_delayed_messages,
                   "max_delayed_messages",
                   {0, 1'000'000'000'000, "messages"},
                   reload::hot,
                   "Maximum number of delayed messages. Further ones are "
                   "refused. 0 means no limit."}};

template <>
inline constexpr std::string_view about<auto_subscribe> =
  "Subscriptions that every client gets when it connects.";

template <>
inline const auto fields<auto_subscribe> = field_list{
  field{&auto_subscribe::topics, "topics", reload::hot,
        "Each entry has a topic filter as topic, which may contain "
        "${clientid}, ${username} and ${peerhost}, and the options qos, nl, "
        "rap and rh, which are 0 by default. The ACL is not asked. Applies to "
        "new connections."}};

template <>
inline constexpr std::string_view about<rewrite> =
  "Rules that change the topics of messages and subscriptions.";

template <>
inline const auto fields<rewrite> = field_list{
  field{&rewrite::rules, "rules", reload::hot,
        "Each entry has an action (publish, subscribe or all), a filter as "
        "source_topic, a regular expression as re, and a dest_topic with $1 to "
        "$9, ${clientid} or ${username}. The first entry whose filter matches "
        "decides. The ACL sees the old topic. A session follows a change at "
        "its next CONNECT."}};

template <>
inline constexpr std::string_view about<sys_topics> =
  "Messages that the broker publishes about itself below `$SYS/`.";

template <>
inline const auto fields<sys_topics> = field_list{
  field{&sys_topics::sys_msg_interval,
        "sys_msg_interval",
        {1s, 24h},
        reload::hot,
        "Time between two publications of the counters.",
        "disabled"},
  field{&sys_topics::sys_heartbeat_interval,
        "sys_heartbeat_interval",
        {1s, 24h},
        reload::hot,
        "Time between two publications of uptime and date.",
        "disabled"},
  field{
    &sys_topics::client_connected, "sys_event_messages.client_connected",
    reload::hot,
    "Whether a JSON message is published to "
    "`$SYS/brokers/NODE/clients/CLIENTID/connected` when a client connects."},
  field{&sys_topics::client_disconnected,
        "sys_event_messages.client_disconnected", reload::hot,
        "Whether a JSON message with the reason is published to "
        "`$SYS/brokers/NODE/clients/CLIENTID/disconnected` when a connection "
        "ends."},
  field{&sys_topics::event_qos,
        "sys_event_messages.qos",
        {0, 2},
        reload::hot,
        "The QoS of these two events. Above 0, they are stored for durable "
        "subscribers and shared groups."}};

template <>
inline constexpr std::string_view about<durable> =
  "Limits on the messages that are stored for durable sessions.";

template <>
inline const auto fields<durable> = field_list{
  field{
    &durable::max_bytes,
    "max_bytes",
    {1_MB, 1'048'576_MB},
    reload::cold,
    "Maximum size of the messages, counting topics and payloads, that one "
    "shard stores for one topic filter, however many sessions subscribe to it. "
    "The limit is enforced every storage.sweep_interval: the oldest messages "
    "are removed in batches and counted as dropped. A filter without wildcards "
    "is in one shard, and other filters are in all shards. Without storage the "
    "limit applies to all filters together, at all times."},
  field{&durable::max_age,
        "max_age",
        {1min, 87'600h},
        reload::cold,
        "Messages that have waited longer than this are removed in batches and "
        "counted as expired, whatever their Message Expiry Interval. Requires "
        "storage."},
  field{&durable::group_grace,
        "group_grace",
        {0s, 24h},
        reload::hot,
        "How long a shared group keeps its messages, and stores new ones, "
        "after a drain, stop or failure of a node has disconnected its last "
        "member. With 0s, a group of clean sessions ends at once."},
  field{&durable::client_share,
        "client_share",
        {0.01, 1.0, "of the room"},
        reload::cold,
        "While less than storage.low_space is free, one durable session or "
        "shared group may use at most this fraction of the space for messages, "
        "used and free together. Further messages for it are refused with 0x97 "
        "(Quota exceeded). In a cluster, the space that a quorum of the "
        "replicas has counts. 1 means no limit."},
  field{
    &durable::user_share,
    "user_share",
    {0.01, 1.0, "of the room"},
    reload::cold,
    "The same limit as durable.client_share, for all sessions of one user name "
    "together. Beyond it, only the sessions with very small backlogs get "
    "further messages."},
  field{&durable::tenant_share,
        "tenant_share",
        {0.01, 1.0, "of the room"},
        reload::cold,
        "The fraction that one tenant may use of what the others leave of the "
        "disk, of retainer.max_retained_messages, of "
        "delayed.max_delayed_messages and of devices.files.max_total_size. "
        "Beyond it, the tenant's messages that would be stored are refused "
        "with 0x97 (Quota exceeded), and so are its uploads. A tenant's own "
        "storage_percent overrides it. 1 means no limit."},
  field{&durable::skip_over_share, "skip_over_share", reload::cold,
        "Whether a receiver beyond durable.client_share or durable.user_share "
        "loses the messages that other receivers need too. They are then "
        "acknowledged, stored for the others, and counted as dropped. By "
        "default they are refused."},
  field{&durable::reply_reserve,
        "reply_reserve",
        {0_KB, 1'048'576_MB},
        reload::cold,
        "How far the replies of consumers and the outputs of rules on one node "
        "may grow the stored messages beyond a quota, so that a backlog can be "
        "drained. Each tenant has a reserve of this size. With 0, replies are "
        "refused like other messages, also on a full disk."},
  field{&durable::stream_share,
        "stream_share",
        {0.01, 1.0, "of the room"},
        reload::cold,
        "The fraction of the free disk space that the size limits of all "
        "streams may reserve together. It is checked when a stream is created "
        "or its limit is raised. While the disk is low, the streams without a "
        "limit are cut down towards this fraction."},
  field{&durable::stream_read_memory,
        "stream_read_memory",
        {1_MB, 16'384_MB},
        reload::cold,
        "The memory that all readers of streams on a node share, over MQTT and "
        "HTTP. As it fills, pages and responses become smaller, and readers "
        "take turns."},
  field{&durable::set_poison_aside, "set_poison_aside", reload::hot,
        "Whether a message that keeps ending the connections of a durable "
        "session or a shared group, while they take other messages, becomes a "
        "dead letter. Otherwise later messages wait behind it."},
  field{&durable::dead_letter_max_bytes,
        "dead_letter_max_bytes",
        {1_KB, 1'048'576_MB},
        reload::hot,
        "The most disk space that all stored dead letters may take on each "
        "node. At the limit nothing is evicted: an action waits at its next "
        "one, and the alarm dead_letters_full is raised. Messages on "
        "which SQL fails may use half of it, and are skipped beyond their "
        "publisher's share. With infinity, they are limited only while the "
        "disk is low, by durable.client_share. Without storage dead letters "
        "are in memory, and "
        "the limit is at most 64 MB."}};

template <>
inline constexpr std::string_view about<http> =
  "The HTTP listener. It serves the API below `/api/v5`, and `/status` and "
  "`/metrics`, which need no authentication by default.";

template <>
inline const auto fields<http> = field_list{
  field{&http::enable, "enable", reload::cold,
        "Whether the listener is opened."},
  field{
    &http::bind, "bind", reload::cold,
    "Address and port to listen on, in the same form as for MQTT listeners."},
  field{&http::max_connections,
        "max_connections",
        {8, 10'000, "connections"},
        reload::cold,
        "Most connections at once for the API and the dashboard. At the limit, "
        "a connection that has waited a second for a complete request is "
        "closed to make room, or else the new request gets status 503. "
        "`/status`, `/ready` and `/metrics` have 64 further connections."},
  field{&http::max_body_size,
        "max_body_size",
        {4_KB, 256_MB},
        reload::cold,
        "Maximum size of the body of an API request."},
  field{&http::client_list_rate_limit, "client_list_rate_limit", reload::cold,
        "Rate limit for pages of `GET /api/v5/clients`, per API key or user "
        "and per node. Further requests get status 429. The whole count may be "
        "used in one burst. Requests that name a `clientid` are not counted.",
        "infinity"},
  field{
    &http::consumer_max_deliveries,
    "consumer_max_deliveries",
    {0, 1'000'000, "deliveries"},
    reload::cold,
    "How often a message of a shared group is delivered to HTTP consumers "
    "without an acknowledgement before it becomes a dead letter; 0 means no "
    "limit. A fetch may set its own `max_deliveries`."},
  field{&http::emqx_memory_format, "emqx_memory_format", reload::hot,
        "Whether `GET /api/v5/nodes` shows `memory_total` and `memory_used` as "
        "text such as `15.52G`, as EMQX does, instead of as numbers of bytes."},
  field{&http::api_v4, "api_v4", reload::hot,
        "Whether programs for EMQX 4 can use `/api/v4`, with the same keys and "
        "rights as `/api/v5`."},
  field{&http::metrics_needs_key, "metrics_needs_key", reload::cold,
        "Whether `/metrics` and all other pages for Prometheus need an API "
        "key. If not, a caller without a key still gets no series with a name "
        "that a user has chosen, once a tenant exists, or a key exists and the "
        "caller is on another machine."},
  field{&http::prometheus_needs_key, "prometheus_needs_key", reload::cold,
        "Whether `/api/v5/prometheus/…` and `/api/v4/emqx_prometheus` need an "
        "API key. If not, they are as open as `/metrics`."},
  field{&http::trusted_proxies, "trusted_proxies", reload::cold,
        "Addresses or networks, such as 10.0.0.0/8, of the reverse proxies in "
        "front of the API. For their requests, login limits and the audit log "
        "use the client's address from `X-Forwarded-For`."},
  field{&http::allowed_origins, "allowed_origins", reload::cold,
        "Origins, such as https://ops.example, whose pages may call the API. "
        "A browser's request from any other site gets status 403."}};

template <>
inline constexpr std::string_view about<https> =
  "The HTTPS listener, which serves the same as the HTTP listener. "
  "`http.max_connections` and `http.max_body_size` apply to each of the two.";

template <>
inline const auto fields<https> = field_list{
  field{&https::enable, "enable", reload::cold,
        "Whether the listener is opened; `https.ssl_options` has "
        "its certificate."},
  field{
    &https::bind, "bind", reload::cold,
    "Address and port to listen on, in the same form as for MQTT listeners."}};

template <>
inline constexpr std::string_view about<api_key> =
  "API keys authenticate programs to the HTTP API. `troupe ctl api-key create` "
  "creates one.";

template <>
inline const auto fields<api_key> = field_list{
  field{&api_key::bootstrap_file, "bootstrap_file", reload::hot,
        "File with further keys, a line each: `key:secret` or "
        "`key:secret:role`, the role being administrator (the default), "
        "viewer, auditor, publisher or consumer. They cannot be changed over "
        "the API."},
  field{&api_key::rate_limit, "rate_limit", reload::cold,
        "Rate limit for requests with one API key, per node. Further requests "
        "get status 429.",
        "infinity"}};

template <>
inline constexpr std::string_view about<log> = "The log.";

template <>
inline const auto fields<log> = field_list{
  field{&log::level, "level", reload::hot,
        "The minimum level of log lines. Changes made with troupe ctl are "
        "logged at every level."},
  field{&log::format, "format", reload::cold,
        "Whether the log has lines of plain text or one JSON object per line."},
  field{&log::file,
        "file",
        {0, 4'096, "bytes"},
        reload::cold,
        "The file that the log is appended to. The log goes to standard error "
        "if this is empty."},
  field{&log::rate_limit, "rate_limit", reload::hot,
        "Rate limit for log lines with the same cause. The next line of that "
        "cause says how many were suppressed."},
  field{&log::clients, "clients", reload::hot,
        "Which client connections are logged at level info: `all` logs every "
        "connect and disconnect, `dropped` logs those that the broker closed, "
        "with the reason, and `none` logs neither."}};

template <>
inline constexpr std::string_view about<ctl> =
  "The socket of `troupe ctl`. Every user who may write to it has full control "
  "of the node.";

template <>
inline const auto fields<ctl> = field_list{
  field{&ctl::socket,
        "socket",
        {1, 107, "bytes"},
        reload::cold,
        "Path of the Unix socket. A relative path starts in node.data_dir."},
  field{&ctl::group_access, "group_access", reload::cold,
        "Whether the group of the user that runs the broker may use the "
        "socket as well (mode 0660 instead of 0600)."}};

} // namespace troupe::config
