#include "cli/import/emqx4_listeners.hpp"

#include "base/tenant_name.hpp"
#include "cli/import/emqx_clients.hpp"
#include "cli/import/emqx_listeners.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/load.hpp"
#include "config/text.hpp"

#include <array>

namespace troupe::cli {

namespace {

using flat_names = std::pair<std::string_view, std::string_view>;

/// The settings of a listener that EMQX 5 has in a group, with that group.
constexpr auto grouped_listener_keys = std::to_array<flat_names>({
  {"tcp_options", "active_n backlog buffer high_watermark nodelay recbuf "
                  "reuseaddr send_timeout send_timeout_close sndbuf"},
  {"ssl_options",
   "cacertfile certfile ciphers depth dhfile enable_crl_check "
   "fail_if_no_peer_cert gc_after_handshake handshake_timeout hibernate_after "
   "honor_cipher_order keyfile log_level partial_chain reuse_sessions "
   "secure_renegotiate verify"},
  {"websocket",
   "allow_origin_absence check_origin_enable check_origins compress "
   "fail_if_no_subprotocol idle_timeout max_frame_size mqtt_path "
   "mqtt_piggyback proxy_address_header proxy_port_header "
   "supported_subprotocols"},
});

constexpr auto global_mqtt_keys = std::to_array<std::string_view>(
  {"exclusive_subscription", "idle_timeout", "ignore_loop_deliver",
   "max_awaiting_rel", "max_clientid_len", "max_mqueue_len", "max_topic_alias",
   "max_topic_levels", "mqueue_store_qos0", "response_information",
   "retry_interval", "server_keepalive", "session_expiry_interval",
   "upgrade_qos"});

constexpr auto overridable_mqtt_keys = std::to_array<std::string_view>(
  {"max_inflight", "max_packet_size", "max_qos_allowed", "max_subscriptions",
   "retain_available", "shared_subscription", "wildcard_subscription"});

/// Where EMQX 5 has a setting of a listener; empty if no client notices it.
std::vector<std::string> listener_path_of(const std::string& key) {
  for (const auto& group : grouped_listener_keys)
    if ((' ' + std::string{group.second} + ' ').find(' ' + key + ' ')
        != std::string::npos)
      return {std::string{group.first}, key};
  if (key == "key_password")
    return {"ssl_options", "password"};
  if (key == "tls_versions")
    return {"ssl_options", "versions"};
  if (key == "enable_ocsp_stapling")
    return {"ssl_options", "ocsp", key};
  if (key == "verify_protocol_header")
    return {"websocket", "fail_if_no_subprotocol"};
  if (key == "tune_buffer" || key == "crl_cache_urls"
      || key.starts_with("deflate_opts.") || key.starts_with("ocsp_"))
    return {};
  return {key};
}

/// EMQX 4 writes an IPv6 address without brackets.
std::string bracketed_address(const std::string& text) {
  const auto colon = text.rfind(':');
  return text.find(':') == colon || text.starts_with('[')
           ? text
           : '[' + text.substr(0, colon) + ']' + text.substr(colon);
}

/// `100,10s` as `100/10s`, and `1000` as `1000/s`.
std::string rate_text(const hocon_value& value) {
  const auto parts = texts_of(value);
  return parts.empty()
           ? std::string{}
           : parts.front() + '/' + (parts.size() > 1 ? parts[1] : "s");
}

class flat_listener_importer {
public:
  flat_listener_importer(import_draft& into, emqx4_conf& conf)
    : into_(into),
      conf_(conf) {}

  /// The listeners in the form of EMQX 5, without the settings that
  /// `carry_own_settings` reads.
  hocon_value as_emqx5(const hocon_value& origin) {
    auto root = object_from(origin);
    for (const std::string type : {"tcp", "ssl", "ws", "wss"}) {
      const auto prefix = "listener." + type + '.';
      const bool has_default = conf_.first_below(prefix + "default") != nullptr;
      put_at(root, {"listeners", type, "default"},
             text_from(origin, "marked_for_deletion"));
      // A listener's address precedes its other settings. Without an address,
      // EMQX does not open the listener.
      std::set<std::string> opened;
      for (const auto& entry : conf_.take_rest(prefix)) {
        const auto dot = entry.name.find('.');
        const auto own = entry.name.substr(0, dot);
        const auto name = own == "external" && !has_default ? "default" : own;
        std::vector<std::string> path{"listeners", type, name};
        if (dot == std::string::npos) {
          opened.insert(own);
          prefixes_[type + ':' + name] = prefix + own + '.';
          path.emplace_back("bind");
          put_at(root, path,
                 text_from(*entry.value, bracketed_address(entry.value->text)));
        } else if (opened.contains(own)) {
          put_setting(root, path, entry.name.substr(dot + 1), *entry.value);
        }
      }
    }
    return root;
  }

  void carry_own_settings(const emqx_listener& listener) {
    const auto& own = prefixes_.at(listener.emqx_id);
    const auto zone = "zone." + listener.zone + '.';
    const auto key = listener.section + '.';
    if (const auto* periods = conf_.take(zone + "tcp_keepalive"))
      into_.set_text(key + "tcp_options.keepalive", periods->text,
                     place_of(*periods), if_refused::omit);
    set_rate(key + "max_conn_rate", conf_.take(own + "max_conn_rate"));
    set_rate(key + "messages_rate",
             conf_.take_any(
               {zone + "rate_limit.conn_messages_in", zone + "publish_limit"}));
    // A quota beside a rate limit is not taken, so it gets a note.
    if (!into_.has(key + "messages_rate"))
      set_rate(key + "messages_rate",
               conf_.take(zone + "quota.conn_messages_routing"));
    set_rate(
      key + "bytes_rate",
      conf_.take_any({own + "rate_limit", zone + "rate_limit.conn_bytes_in"}));
    if (!into_.has(key + "max_connections")) {
      into_.set(key + "max_connections", "1024", listener.at, if_refused::omit);
      into_.leave_out(listener.at, key
                                     + "max_connections is written as 1024, "
                                       "which is the default of EMQX 4");
    }
    if (const auto* mountpoint =
          conf_.take_any({own + "mountpoint", zone + "mountpoint"}))
      carry_mountpoint(listener, *mountpoint);
    import_emqx_leniency(
      into_, listener.section, listener.at,
      conf_.take_any({zone + "strict_mode", "mqtt.strict_mode"}));
    if (const auto* value = conf_.take(zone + "use_username_as_clientid");
        is_in_use(value))
      into_.close(listener.section, place_of(*value),
                  "use_username_as_clientid has no counterpart in this broker, "
                  "so clients would choose their own identifiers");
    for (const std::string name :
         {"peer_cert_as_username", "peer_cert_as_clientid"}) {
      const auto* value = conf_.take(own + name);
      if (!is_in_use(value))
        continue;
      if (text_or(conf_.take(own + "verify"), "") == "verify_peer")
        into_.set_text(key + "ssl_options." + name,
                       value->text == "dn" ? "dn_emqx" : value->text,
                       place_of(*value));
      else if (is_in_use(listener.find("proxy_protocol")))
        into_.set_text(key + "ssl_options." + name,
                       forwarded_certificate_part(value->text),
                       place_of(*value));
    }
  }

  /// Names what works on such a listener of EMQX, and not here.
  void note_differences(const emqx_listener& listener) {
    const auto& own = prefixes_.at(listener.emqx_id);
    if (text_or(conf_.take(own + "verify"), "") == "verify_peer")
      into_.leave_out(listener.at,
                      '[' + listener.section
                        + "] refuses client certificates with SHA-1 or a "
                          "1,024-bit RSA key; for such devices, append "
                          ":@SECLEVEL=0 to ssl_options.ciphers");
    if (listener.is_websocket())
      into_.leave_out({listener.at.file},
                      "WebSocket listeners answer a health check's plain GET "
                      "with 426 instead of 400, and refuse an X-Forwarded-For "
                      "that is no address, such as unknown");
  }

  void carry_global_settings(const std::string& zone_name) {
    const auto zone = "zone." + zone_name + '.';
    for (const auto name : overridable_mqtt_keys)
      set_limit("mqtt.", name, conf_.take("mqtt." + std::string{name}));
    for (const auto name : global_mqtt_keys)
      set_limit("mqtt.", name,
                conf_.take_any(
                  {zone + std::string{name}, "mqtt." + std::string{name}}));
    // EMQX 4 disconnects after two checks that are this share of Keep Alive
    // apart.
    if (const auto* backoff = conf_.take(zone + "keepalive_backoff"))
      if (const auto share = config::read_number(backoff->text))
        into_.set("mqtt.keepalive_multiplier", config::print(*share * 2),
                  place_of(*backoff), if_refused::omit);
    carry_flapping(zone_name);
  }

  /// Follows `carry_global_settings`, whose values other zones override.
  void carry_zone_overrides(const emqx_listener& listener) {
    // A listener that repeats a global value would ignore later changes of it.
    for (const auto name : overridable_mqtt_keys)
      if (const auto* own =
            conf_.take("zone." + listener.zone + '.' + std::string{name});
          own != nullptr
          && !is_global_value("mqtt." + std::string{name}, toml_of(*own)))
        set_limit(listener.section + '.', name, own);
    for (const std::string name :
         {"server_keepalive", "session_expiry_interval"})
      if (const auto* own = conf_.take("zone." + listener.zone + '.' + name);
          own != nullptr && toml_of(*own) != into_.value_of("mqtt." + name)
          && (own->text != "0" || name != "server_keepalive"))
        set_limit(listener.section + '.', name, own);
  }

  /// One setting serves all listeners here, so the strictest zone counts.
  void tighten_shared_limits(const std::vector<emqx_listener>& listeners) {
    for (const std::string name :
         {"max_clientid_len", "max_topic_alias", "max_topic_levels"}) {
      constexpr std::int64_t widest = 65'535;
      std::map<std::int64_t, const hocon_value*> limits;
      for (const auto& listener : listeners) {
        const auto* value = conf_.take_any(
          {"zone." + listener.zone + '.' + name, "mqtt." + name});
        const std::int64_t limit =
          config::read_integer(text_or(value, "")).value_or(widest);
        limits.emplace(
          limit == 0 && name == "max_topic_levels" ? widest : limit, value);
      }
      const auto* strictest =
        limits.size() > 1 ? limits.begin()->second : nullptr;
      if (strictest == nullptr)
        continue;
      set_limit("mqtt.", name, strictest);
      into_.leave_out(place_of(*strictest),
                      "the zones differ in " + name
                        + ", so all listeners get the lowest value");
    }
    for (const auto& listener : listeners)
      carry_flapping(listener.zone);
  }

  void carry_flapping(const std::string& zone_name) {
    const auto* policy = conf_.take("flapping_detect_policy");
    const auto* enable =
      conf_.take("zone." + zone_name + ".enable_flapping_detect");
    if (!is_on(enable))
      return;
    into_.set("flapping_detect.enable", "true", place_of(*enable));
    if (policy == nullptr)
      return;
    const auto parts = texts_of(*policy);
    const std::array names{"max_count", "window_time", "ban_time"};
    for (std::size_t i = 0; i < std::min(parts.size(), names.size()); ++i)
      into_.set(std::string{"flapping_detect."} + names[i],
                toml_of(text_from(*policy, parts[i])), place_of(*policy),
                if_refused::omit);
  }

  /// One setting serves all listeners here, so all their zones have to agree.
  void limit_exclusive_subscriptions(const emqx_listener& listener) {
    const std::string key = "mqtt.exclusive_subscription";
    const auto* value = conf_.take_any(
      {"zone." + listener.zone + ".exclusive_subscription", key});
    if (!is_on(value) && into_.has(key))
      into_.set(key, "false", listener.at);
  }

private:
  /// One fixed level, such as `north/`, is the prefix that a tenant has here.
  void carry_mountpoint(const emqx_listener& listener,
                        const hocon_value& mountpoint) {
    const auto at = place_of(mountpoint);
    const auto& text = mountpoint.text;
    if (const auto name = text.substr(0, text.find('/'));
        text == name + '/' && base::is_tenant_name(name)) {
      into_.set_tenant(listener.section, name, at);
      return into_.leave_out(
        at, "the mountpoint " + text + " becomes the tenant " + name
              + ", so add --namespace " + name
              + " to troupe ctl move. Unlike in EMQX, its clients share no "
                "session or shared group with those of other listeners, and "
                "their Response Topics get the prefix too");
    }
    const auto prefix = emqx4_filter(text);
    into_.set_text(listener.section + ".mountpoint", prefix.filter, at);
    if (!prefix.unsupported.empty())
      into_.close(listener.section, at,
                  "its mountpoint contains " + prefix.unsupported
                    + ", which cannot be carried over");
  }

  static void put_setting(hocon_value& root, std::vector<std::string> path,
                          const std::string& key, const hocon_value& value) {
    if (key == "max_conn_rate" || key == "rate_limit" || key == "mountpoint"
        || key.starts_with("peer_cert_as_"))
      return;
    const bool is_access = key.starts_with("access.");
    if (is_access && value.text == "allow all")
      return;
    const auto rest = is_access ? std::vector<std::string>{"access_rules"}
                                : listener_path_of(key);
    path.insert(path.end(), rest.begin(), rest.end());
    if (!rest.empty())
      put_at(root, path, value);
    // EMQX 4 has no default origins. A list in the file replaces this one.
    if (key == "check_origin_enable") {
      path.back() = "check_origins";
      put_at(root, path, text_from(value, ""));
    }
  }

  /// Whether `key` has this value, by an import or by default.
  bool is_global_value(const std::string& key, const std::string& toml) const {
    const auto load = [&key](const std::string& value) {
      return config::load(
        {"troupe.toml", value.empty() ? value : key + " = " + value, {}, {}});
    };
    const auto global = load(into_.value_of(key));
    const auto own = load(toml);
    const auto* const a = std::get_if<config::loaded>(&global);
    const auto* const b = std::get_if<config::loaded>(&own);
    return a != nullptr && b != nullptr
           && config::diff(a->values, b->values).empty();
  }

  /// Most limits of EMQX 4 are turned off by 0.
  void set_limit(const std::string& section, std::string_view name,
                 const hocon_value* value) {
    if (value == nullptr)
      return;
    auto toml = toml_of(*value);
    if (toml == "0" && name == "max_subscriptions")
      return; // That is the default, and a listener cannot say `infinity`.
    if (name == "response_information")
      toml = config::quoted(value->text);
    else if (toml == "0" && name == "session_expiry_interval")
      toml = R"("0s")";
    else if (toml == "0" && name == "server_keepalive")
      toml = R"("disabled")";
    else if (toml == "0"
             && (name == "max_topic_levels" || name == "max_inflight"))
      toml = "65535";
    else if (toml == "0"
             && (name == "max_awaiting_rel" || name == "max_mqueue_len"))
      toml = R"("infinity")";
    into_.set(section + std::string{name}, toml, place_of(*value),
              is_mqtt_tuning(name) ? if_refused::omit : if_refused::close);
  }

  void set_rate(const std::string& key, const hocon_value* value) {
    if (value != nullptr)
      into_.set_text(key, rate_text(*value), place_of(*value),
                     if_refused::omit);
  }

  import_draft& into_;
  emqx4_conf& conf_;
  /// Such as `listener.tcp.external.`, by `emqx_listener::emqx_id`.
  std::map<std::string, std::string> prefixes_;
};

} // namespace

std::vector<emqx_listener> import_emqx4_listeners(import_draft& into,
                                                  const import_files& from,
                                                  emqx4_conf& conf) {
  flat_listener_importer importer{into, conf};
  std::vector<emqx_listener> listeners;
  if (const auto* first = conf.first_below("listener.")) {
    const auto root = importer.as_emqx5(*first);
    listeners = import_emqx_listeners(into, from, root, *first->file);
    for (auto& listener : listeners) {
      // Such a listener is not in the zone that may be named `default`.
      if (listener.find("zone") == nullptr)
        listener.zone.clear();
      importer.carry_own_settings(listener);
      importer.note_differences(listener);
      listener.settings = nullptr;
    }
  } else {
    import_emqx_leniency(
      into, "listeners.tcp.default", {from.named().front().name},
      conf.take_any({"zone.external.strict_mode", "mqtt.strict_mode"}));
  }
  const auto main =
    std::find_if(listeners.begin(), listeners.end(),
                 [](const auto& x) { return x.id.ends_with(":default"); });
  importer.carry_global_settings(main != listeners.end() ? main->zone
                                 : listeners.empty() ? "external"
                                                     : listeners.front().zone);
  for (const auto& listener : listeners) {
    importer.limit_exclusive_subscriptions(listener);
    importer.carry_zone_overrides(listener);
  }
  importer.tighten_shared_limits(listeners);
  return listeners;
}

} // namespace troupe::cli
