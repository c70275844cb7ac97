#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of listeners and of the services around the broker.
namespace troupe::config {

template <>
inline constexpr std::string_view about<settings::top_level> =
  "Keys above all sections of the file.";

template <>
inline const auto fields<settings::top_level> = field_list{field{
  &settings::top_level::allow_anonymous, "allow_anonymous", reload::hot,
  "Whether clients without a user name or certificate may connect. As long as "
  "neither users nor certificates are configured, loopback addresses and Unix "
  "sockets take them without this permission; other addresses do not."}};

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
        "Most topics with a retained message; further ones are not "
        "retained. 0: no limit."}};

template <>
inline constexpr std::string_view about<delayed> =
  "Publications to `$delayed/{seconds}/{topic}`.";

template <>
inline const auto fields<delayed> = field_list{
  field{&delayed::enable, "enable", reload::hot,
        "Whether such publications are taken and published to the topic "
        "after the time."},
  field{&delayed::max_delayed_messages,
        "max_delayed_messages",
        {0, 1'000'000'000'000, "messages"},
        reload::hot,
        "Most messages that wait for their time; further ones are refused. "
        "0: no limit."}};

template <>
inline constexpr std::string_view about<sys_topics> =
  "Messages that the broker publishes about itself below `$SYS/`.";

template <>
inline const auto fields<sys_topics> =
  field_list{field{&sys_topics::sys_msg_interval,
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
             field{&sys_topics::client_connected,
                   "sys_event_messages.client_connected", reload::hot,
                   "Whether each client that connects is published to "
                   "`$SYS/brokers/NODE/clients/CLIENTID/connected`, with what "
                   "is known of it as JSON."},
             field{&sys_topics::client_disconnected,
                   "sys_event_messages.client_disconnected", reload::hot,
                   "Likewise each client whose connection ends, to "
                   "`…/disconnected`, with the reason."}};

template <>
inline constexpr std::string_view about<durable> =
  "Messages that are kept for absent durable sessions.";

template <>
inline const auto fields<durable> = field_list{
  field{&durable::max_bytes,
        "max_bytes",
        {1_MB, 1'048'576_MB},
        reload::cold,
        "Most bytes of messages, topics and payloads, that are kept for one "
        "topic filter in one shard, however many sessions hold it. Beyond it "
        "the oldest give way, some at once, and are counted as dropped; that "
        "is looked after every storage.sweep_interval. A filter without "
        "wildcards is in one shard, others are in all. Without storage it is "
        "the most for all filters together, at any time."},
  field{&durable::max_age,
        "max_age",
        {1min, 87'600h},
        reload::cold,
        "Messages that wait for longer are dropped, some at once, and counted "
        "as expired, whatever their Message Expiry Interval. Needs storage."},
  field{&durable::client_share,
        "client_share",
        {0.01, 1.0, "of the room"},
        reload::cold,
        "While less than storage.low_space is free: the most that messages for "
        "one durable session, or for one shared group, may take of the room "
        "that messages have, used and free. Further ones that nobody else "
        "wants are refused with 0x97 (Quota exceeded); others are stored for "
        "the others only, and counted as dropped. 1: no limit."},
  field{&durable::user_share,
        "user_share",
        {0.01, 1.0, "of the room"},
        reload::cold,
        "Likewise for all sessions of one user name. Beyond it those that have "
        "most are cut first."},
  field{&durable::dead_letter_max_bytes,
        "dead_letter_max_bytes",
        {1_KB, 16'384_MB},
        reload::hot,
        "The most disk space that all stored dead letters may take on each "
        "node. At the limit no dead letter is dropped: an action waits at its "
        "next one, and the alarm dead_letters_full is raised. Without storage "
        "dead letters are in memory, and the limit is at most 64 MB."}};

template <>
inline constexpr std::string_view about<http> =
  "HTTP: `/status` and `/metrics`, which ask for no password, and the API "
  "below "
  "`/api/v5`.";

template <>
inline const auto fields<http> = field_list{
  field{&http::enable, "enable", reload::cold,
        "Whether the listener is opened."},
  field{&http::bind, "bind", reload::cold,
        "Where to listen, as for listeners of MQTT."},
  field{&http::max_connections,
        "max_connections",
        {8, 10'000, "connections"},
        reload::cold,
        "Most connections at once. At the limit, a connection that has waited "
        "a second for a complete request is closed to make room."},
  field{&http::max_body_size,
        "max_body_size",
        {4_KB, 256_MB},
        reload::cold,
        "Largest body of a request to the API."},
  field{&http::client_list_rate_limit, "client_list_rate_limit", reload::cold,
        "Most pages of `GET /api/v5/clients` for one API key or user on each "
        "node; further requests get status 429. The whole count may be used at "
        "once. Requests that name a `clientid` are not counted.",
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
  field{&http::trusted_proxies, "trusted_proxies", reload::cold,
        "Addresses or networks, such as 10.0.0.0/8, of the reverse proxies in "
        "front of the API. For their requests, login limits and the audit log "
        "use the client's address from `X-Forwarded-For`."},
  field{&http::allowed_origins, "allowed_origins", reload::cold,
        "Origins, such as https://ops.example, whose pages may call the API. "
        "A browser's request from any other site gets status 403."}};

template <>
inline constexpr std::string_view about<https> =
  "The same over TLS. `http.max_connections` holds for each of the two, and "
  "`http.max_body_size` for both.";

template <>
inline const auto fields<https> =
  field_list{field{&https::enable, "enable", reload::cold,
                   "Whether the listener is opened; `https.ssl_options` has "
                   "its certificate."},
             field{&https::bind, "bind", reload::cold,
                   "Where to listen, as for listeners of MQTT."}};

template <>
inline constexpr std::string_view about<api_key> =
  "Keys that programs use the HTTP API with; `troupe ctl api-key create` makes "
  "them.";

template <>
inline const auto fields<api_key> = field_list{
  field{&api_key::bootstrap_file, "bootstrap_file", reload::hot,
        "File with further keys, a line each: `key:secret` or "
        "`key:secret:role`, the role being administrator (the default), viewer "
        "or publisher. They cannot be changed over the API."},
  field{&api_key::rate_limit, "rate_limit", reload::cold,
        "Most calls with one key on each node; further ones get status 429.",
        "infinity"}};

template <>
inline constexpr std::string_view about<log> = "The log.";

template <>
inline const auto fields<log> = field_list{
  field{&log::level, "level", reload::hot,
        "The least important lines that are written. Changes by troupe ctl are "
        "written at every level."},
  field{&log::format, "format", reload::cold,
        "Lines for people, or one JSON object per line."},
  field{&log::file,
        "file",
        {0, 4'096, "bytes"},
        reload::cold,
        "File to append to. Empty: standard error."},
  field{&log::rate_limit, "rate_limit", reload::hot,
        "Most lines of one cause in a time; those left out are counted in "
        "the next line of that cause."},
  field{&log::clients, "clients", reload::hot,
        "Clients whose connections are lines of level info: `all`, as they "
        "connect and as they end; those that the broker `dropped`, with the "
        "reason; or `none`."}};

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
        "Path of the Unix socket, below node.data_dir unless it begins with "
        "a slash."},
  field{&ctl::group_access, "group_access", reload::cold,
        "Whether the group of the user that runs the broker may use the "
        "socket as well (mode 0660 instead of 0600)."}};

template <>
inline constexpr std::string_view about<dashboard> =
  "The pages at `/` of the HTTP listener.";

template <>
inline const auto fields<dashboard> = field_list{
  field{&dashboard::root,
        "root",
        {0, 4'096, "bytes"},
        reload::cold,
        "Folder whose files are served in place of those in the program, for "
        "work on the pages. Empty: none."}};

} // namespace troupe::config
