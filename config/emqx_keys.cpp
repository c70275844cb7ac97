#include "config/emqx_keys.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>

namespace troupe::config {

namespace {

/// The first row that fits a key and its value counts. Lists are separated by
/// spaces, and a word that ends with `*` fits everything that begins so.
struct emqx_row {
  std::string_view prefix;
  std::string_view names;
  std::string_view values; ///< `-` is the empty value.
  /// Each is `key` for the same value, `key=value`, or `key?value` for a
  /// fallback. An empty key is the given one.
  std::string_view becomes{};
  /// For the values that no row fits. Without it they stay as they are.
  std::string_view otherwise{};
};

constexpr std::string_view no_equivalent = "this broker has no such feature";
constexpr std::string_view emqx_zeros = "0 0s 0B 0KB 0MB";

// clang-format off
constexpr emqx_row emqx_rows[] = {
  {"", "conn_congestion.* force_gc.* force_shutdown.* overload_protection.* stats.*", "*"},
  {"durable_sessions.", "message_retention_period", "1d 24h", "", "set durable.max_age"},
  {"durable_sessions.", "enable batch_size checkpoint_interval force_persistence heartbeat_interval "
    "idle_poll_interval renew_streams_interval session_gc_* shared_subs.* subscription_count_*", "*"},

  {"mqtt.", "hibernate_after keepalive_check_interval min_heap_size minor_gc_* mqueue_default_priority "
    "stats_emit_interval", "*"},
  {"mqtt.", "await_rel_timeout", "300s 5m infinity", "", "a QoS 2 message waits for its PUBREL until the session ends"},
  {"mqtt.", "keepalive_backoff", "0.75", "", "set mqtt.keepalive_multiplier to twice its value"},
  {"mqtt.", "mqueue_priorities clientid_override use_username_as_clientid subscription_max_qos_rules "
    "subscription_message_filter", "- false disable disabled", "", no_equivalent},
  {"mqtt.", "namespace_as_mountpoint", "true false"}, // Only tenants have one.
  {"mqtt.", "peer_cert_as_*", "disabled", "", "set it in the ssl_options of a listener"},
  {"mqtt.", "limiter.*", "infinity 0 0/s", "", "set the rates of a listener"},
  {"mqtt.", "max_connect_packet_size", "*", "mqtt.max_connect_size"},
  {"mqtt.", "max_connect_user_properties", "100 infinity", "", "mqtt.max_connect_size limits a CONNECT"},
  {"mqtt.", "shared_subscription_initial_sticky_pick", "random", "", no_equivalent},
  {"mqtt.", "strict_mode", "true", "listeners.*.lenient=false"},
  {"mqtt.", "strict_mode", "false", "listeners.*.lenient=true"},
  {"mqtt.", "max_mqueue_len retry_interval", emqx_zeros, "=infinity"},

  {"flapping_detect.", "by_clientid", "none", "flapping_detect.enable?false"},
  {"flapping_detect.by_clientid.", "ban_time", "*", "flapping_detect.ban_time flapping_detect.enable=true"},
  {"flapping_detect.by_clientid.", "max_count", "*", "flapping_detect.max_count flapping_detect.enable=true"},
  {"flapping_detect.by_clientid.", "window_time", "*", "flapping_detect.window_time flapping_detect.enable=true"},
  {"flapping_detect.", "by_username* by_peerhost*", "none", "", "this broker counts by client ID"},

  {"retainer.", "backend.max_retained_messages", "*", "retainer.max_retained_messages"},
  {"retainer.", "backend.enable backend.index_specs backend.reindex_delivery_action backend.storage_type "
    "backend.type max_dispatcher_queue_length msg_clear_*", "*"},
  {"retainer.", "delivery_rate flow_control.* max_publish_rate", "0 1000/s infinity", "", no_equivalent},
  {"retainer.", "allow_never_expire", "true", "", "set retainer.msg_expiry_interval"},
  {"retainer.", "msg_expiry_interval_override stop_publish_clear_msg", "disabled false", "", no_equivalent},
  {"retainer.", "max_payload_size", emqx_zeros, "=256MB"},

  {"slow_subs.", "top_k_num", "*", "slow_subs.top"},
  {"slow_subs.", "expire_interval", "*", "slow_subs.expire"},
  {"slow_subs.", "stats_type", "whole", "", no_equivalent},
  {"sys_topics.", "sys_heartbeat_interval sys_msg_interval", emqx_zeros, "=disabled"},
  {"sys_topics.sys_event_messages.", "client_subscribed client_unsubscribed", "false", "",
    "only rules get these events"},

  {"authorization.", "deny_action", "*", "auth.acl.deny_action"},
  {"authorization.", "cache.enable", "true", "auth.acl.cache_entries?32"},
  {"authorization.", "cache.enable", "false", "auth.acl.cache_entries=0"},
  {"authorization.", "cache.max_size", "*", "auth.acl.cache_entries"},
  {"authorization.", "cache.ttl", "*", "auth.acl.cache_ttl"},
  {"authorization.", "cache.excludes", "-", "", "turn the cache off for all topics"},
  {"authorization.", "include_mountpoint", "false", "", "ACL rules see topics without the mountpoint"},
  {"authorization.", "node_cache.*", "false true 1m 60s 5s 1000000 100MB unlimited", "",
    "set [auth.cache] in the configuration file"},

  // `log.handler` stands for the console and each file that is enabled.
  {"log.handler.", "level", "notice", "log.level=info"},
  {"log.handler.", "level", "critical alert emergency", "log.level=error"},
  {"log.handler.", "level", "*", "log.level"},
  {"log.handler.", "formatter", "*", "log.format"},
  {"log.handler.", "path to", "${EMQX_LOG_DIR}/emqx.log log/emqx.log /opt/emqx/log/emqx.log", "",
    "set log.file in the configuration file"},
  {"log.handler.", "burst_limit.* chars_limit drop_mode_qlen enable flush_qlen max_depth overload_kill.* "
    "payload_encode rotation_* single_line supervisor_reports sync_mode_qlen time* with_mfa", "*"},
  {"log.", "throttling.*", "*"},

  {any_listener, "acceptors allow_log_packet_data_from current_connections id name node_status parse_unit "
    "running status.* tcp_backend type", "*"},
  {any_listener, "access_rules", "allow\tall -", "", "restrict the addresses with a firewall or with bans"},
  {any_listener, "max_conn_burst messages_burst bytes_burst", "0/s", "=0"},
  {"listener.tcp_options.", "active_n buffer* low_watermark nolinger recbuf reuseaddr sndbuf", "*"},
  {"listener.tcp_options.", "send_timeout_close", "true", "", "a send timeout always closes the connection"},
  {"listener.ssl_options.", "client_renegotiation gc_after_handshake hibernate_after log_level middlebox_comp_mode "
    "reuse_sessions secure_renegotiate user_lookup_fun", "*"},
  {"listener.ssl_options.", "dhfile", "-", "", "OpenSSL chooses the parameters of DHE ciphers"},
  {"listener.ssl_options.", "cacerts enable_crl_check ocsp.enable_ocsp_stapling partial_chain", "false", "",
    "set cacertfile, crl.urls or ocsp.responder_url in ssl_options"},
  {"listener.ssl_options.", "ciphers", "-", "="},
  {"listener.ssl_options.", "session_tickets", "disabled", "=false"},
  {"listener.ssl_options.", "session_tickets", "stateless*", "=true"},
  {"listener.ssl_options.", "versions", "tlsv1.3",
    "listener.ssl_options.min_version=tlsv1.3 listener.ssl_options.max_version=tlsv1.3"},
  {"listener.ssl_options.", "versions", "tlsv1.2",
    "listener.ssl_options.min_version=tlsv1.2 listener.ssl_options.max_version=tlsv1.2"},
  {"listener.ssl_options.", "versions", "tlsv1.2,tlsv1.3 tlsv1.3,tlsv1.2",
    "listener.ssl_options.min_version=tlsv1.2 listener.ssl_options.max_version=tlsv1.3",
    "this broker supports TLS 1.2 and 1.3"},
  {"listener.websocket.", "deflate_opts.* validate_utf8", "*"},
  {"listener.websocket.", "max_frame_size", "0 infinity", "", "max_packet_size is the limit"},
  {"listener.websocket.", "check_origin_enable", "false", "listener.websocket.check_origins="},
  {"listener.websocket.", "check_origin_enable", "true",
    "listener.websocket.check_origins?http://localhost:18083,http://127.0.0.1:18083"},
};
// clang-format on

bool fits_a_word(std::string_view words, std::string_view text) {
  return std::ranges::any_of(std::views::split(words, ' '), [text](auto part) {
    std::string_view word{part};
    if (!word.ends_with('*'))
      return word == (text.empty() ? "-" : text);
    word.remove_suffix(1);
    return text.starts_with(word);
  });
}

} // namespace

emqx_meaning meaning_in_emqx(std::string_view key, std::string_view value) {
  std::string word{value};
  std::ranges::replace(word, ' ', '\t');
  emqx_meaning meaning;
  for (const auto& row : emqx_rows) {
    if (!key.starts_with(row.prefix)
        || !fits_a_word(row.names, key.substr(row.prefix.size())))
      continue;
    meaning.is_known = fits_a_word(row.values, word);
    meaning.refusal = meaning.is_known ? std::string_view{} : row.otherwise;
    if (!meaning.is_known)
      continue;
    for (const auto part : std::views::split(row.becomes, ' ')) {
      const std::string_view text{part};
      const auto sign = text.find_first_of("=?");
      meaning.settings.push_back(
        {std::string{sign == 0 ? key : text.substr(0, sign)},
         std::string{sign == text.npos ? value : text.substr(sign + 1)},
         text.contains('?')});
    }
    return meaning;
  }
  meaning.is_known = !meaning.refusal.empty();
  return meaning;
}

} // namespace troupe::config
