#include "cli/import/emqx_listeners.hpp"

#include "base/ascii.hpp"
#include "cli/import/emqx_clients.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

#include <array>
#include <set>

namespace troupe::cli {

namespace {

/// Settings that are read with another one, or get their note elsewhere.
constexpr auto skipped_listener_keys = std::to_array<std::string_view>(
  {"authentication", "enable_authn", "zone", "ssl_options.session_tickets",
   "websocket.check_origin_enable", "websocket.check_origins",
   "websocket.idle_timeout", "websocket.proxy_address_allow",
   "websocket.proxy_address_header", "websocket.proxy_port_header"});

/// Settings with the same name here, without which access would be wider.
constexpr auto restricting_listener_keys = std::to_array<std::string_view>(
  {"enable", "proxy_protocol", "ssl_options.depth",
   "ssl_options.fail_if_no_peer_cert", "ssl_options.verify",
   "websocket.allow_origin_absence", "websocket.fail_if_no_subprotocol"});

/// The same, for values that are texts even if they look like numbers.
constexpr auto restricting_listener_texts = std::to_array<std::string_view>(
  {"bind", "mountpoint", "ssl_options.password", "websocket.mqtt_path"});

/// Settings of a zone that a listener has itself here.
constexpr auto zone_keys_of_listener = std::to_array<std::string_view>(
  {"max_inflight", "max_packet_size", "max_qos_allowed", "max_subscriptions",
   "message_expiry_interval", "retain_available", "server_keepalive",
   "session_expiry_interval", "shared_subscription", "wildcard_subscription"});

bool is_listener_tuning(std::string_view key) {
  constexpr auto others = std::to_array<std::string_view>(
    {"max_connections", "proxy_protocol_timeout",
     "ssl_options.handshake_timeout", "ssl_options.honor_cipher_order",
     "ssl_options.dhfile", "websocket.compress", "websocket.max_frame_size",
     "websocket.mqtt_piggyback"});
  return key.ends_with("_rate") || key.ends_with("_burst")
         || key.starts_with("tcp_options.") || key.starts_with("limiter.")
         || is_among(others, key);
}

struct listener_type {
  std::string_view name;
  std::string_view bind;
  bool encrypted;
};

/// EMQX opens a listener `default` of each type unless it is deleted.
constexpr auto listener_types =
  std::to_array<listener_type>({{"tcp", "0.0.0.0:1883", false},
                                {"ssl", "0.0.0.0:8883", true},
                                {"ws", "0.0.0.0:8083", false},
                                {"wss", "0.0.0.0:8084", true}});

/// EMQX's name with the characters that a listener's name may have here.
std::string valid_listener_name(std::string_view name) {
  std::string valid;
  for (const char c : base::lower_case(name.substr(0, 56)))
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')
        || (c == '_' && !valid.ends_with('_')))
      valid += c;
    else
      valid += '-';
  return valid;
}

class listener_importer {
public:
  listener_importer(import_draft& into, const import_files& from,
                    const hocon_value& conf, const emqx_listener& listener,
                    const listener_type& type)
    : into_(into),
      from_(from),
      conf_(conf),
      listener_(listener),
      type_(type) {}

  void run() {
    into_.set_text(key_of("bind"), std::string{type_.bind}, listener_.at);
    if (listener_.settings != nullptr) {
      carry_members("", *listener_.settings);
      carry_origins(*listener_.settings);
    }
    carry_zone();
    carry_certificate_names();
    import_emqx_leniency(into_, listener_.section, listener_.at,
                         mqtt_setting("strict_mode"));
    if (listener_.is_websocket()) {
      import_emqx_proxies(into_, listener_);
      carry_idle_timeout();
    }
    for (const std::string name :
         {"use_username_as_clientid", "clientid_override",
          "namespace_as_mountpoint"})
      if (const auto* const value = mqtt_setting(name); is_in_use(value))
        close(*value, "mqtt." + name
                        + " has no counterpart in this broker, so clients "
                          "would choose their own identifiers or topics");
    if (const auto* const value =
          conf_.find("authorization", "include_mountpoint");
        is_in_use(value) && is_in_use(listener_.find("mountpoint")))
      close(*value, "ACL rules see topics without the mountpoint here; remove "
                    "the mountpoint from the rules in acl.toml");
  }

private:
  std::string key_of(std::string_view key) const {
    return listener_.section + '.' + std::string{key};
  }

  void set(std::string_view key, std::string toml, const hocon_value& origin) {
    into_.set(key_of(key), std::move(toml), place_of(origin));
  }

  void close(const hocon_value& origin, const std::string& why) {
    into_.close(listener_.section, place_of(origin), why);
  }

  /// A setting of `mqtt` as it applies in the listener's zone.
  const hocon_value* mqtt_setting(std::string_view name) const {
    const auto* const own = conf_.find("zones", listener_.zone, "mqtt", name);
    return own != nullptr ? own : conf_.find("mqtt", name);
  }

  void carry_members(const std::string& prefix, const hocon_value& object) {
    for (const auto& member : object.members) {
      const auto key = prefix + member.key;
      if (is_among(skipped_listener_keys, key) || is_null(member.value))
        continue;
      if (member.value.what == hocon_value::kind::object
          && key != "ssl_options.ocsp")
        carry_members(key + '.', member.value);
      else
        carry_one(key, member.value);
    }
  }

  void carry_one(const std::string& key, const hocon_value& value) {
    const auto leave_out = [&](std::string_view why) {
      into_.leave_out(place_of(value),
                      key_of(key) + " is left out: " + std::string{why});
    };
    const auto meaning =
      meaning_of(std::string{config::any_listener} + key, value);
    if (meaning.needs_nothing())
      return;
    if (!meaning.refusal.empty() && is_listener_tuning(key)) {
      into_.leave_out(place_of(value), key_of(key) + " has no effect: "
                                         + std::string{meaning.refusal});
    } else if (is_among(restricting_listener_keys, key) || key == "enabled") {
      set(key == "enabled" ? "enable" : key, toml_of(value), value);
    } else if (is_among(restricting_listener_texts, key)) {
      set(key, config::quoted(value.text), value);
    } else if (key.ends_with("_rate") && value.text != "infinity"
               && value.text.find('/') == std::string::npos) {
      into_.set_text(key_of(key), value.text + "/s", place_of(value),
                     if_refused::omit);
    } else if (is_listener_tuning(key)) {
      into_.set(key_of(key), toml_of(value), place_of(value), if_refused::omit);
    } else if (key == "access_rules") {
      if (const auto rules = texts_of(value);
          !rules.empty() && rules.front() != "allow all")
        close(value, "access_rules cannot be carried over; restrict the "
                     "addresses with a firewall, with troupe ctl ban add "
                     "peerhost_net, or with address in acl.toml");
    } else if (key == "websocket.supported_subprotocols") {
      set(key, config::print(config::text_list{texts_of(value)}), value);
    } else if (key == "ssl_options.versions") {
      carry_versions(value);
    } else if (key == "ssl_options.ciphers") {
      carry_ciphers(value);
    } else if (key == "ssl_options.certfile" || key == "ssl_options.keyfile"
               || key == "ssl_options.cacertfile") {
      set(key, config::quoted(from_.place_of(value.text, *value.file)), value);
    } else if (key == "ssl_options.ocsp") {
      if (is_on(value.find("enable_ocsp_stapling")))
        leave_out("set ssl_options.ocsp.responder_url, and append the issuer's "
                  "certificate to certfile");
    } else if (!is_in_use(&value)) {
      return;
    } else if (key == "ssl_options.partial_chain") {
      leave_out("cacertfile has to contain the root certificate");
    } else if (key == "ssl_options.enable_crl_check") {
      close(value, "revoked certificates would be accepted; put the URLs of "
                   "the revocation lists into ssl_options.crl.urls");
    } else {
      close(value, key
                     + " has no counterpart in this broker and may restrict "
                       "access");
    }
  }

  void carry_idle_timeout() {
    const auto* const group = listener_.find("websocket");
    const auto* const own =
      group == nullptr ? nullptr : group->find("idle_timeout");
    into_.set(key_of("websocket.idle_timeout"),
              own == nullptr ? R"("2h")" : duration_of(*own),
              own == nullptr ? listener_.at : place_of(*own), if_refused::omit);
  }

  void carry_origins(const hocon_value& settings) {
    const auto* const check = settings.find("websocket", "check_origin_enable");
    if (!is_in_use(check))
      return;
    const auto* const origins = settings.find("websocket", "check_origins");
    const auto allowed = origins != nullptr
                           ? texts_of(*origins)
                           : std::vector<std::string>{"http://localhost:18083",
                                                      "http://127.0.0.1:18083"};
    if (allowed.empty())
      close(*check, "websocket.check_origins is empty, which would accept "
                    "every origin here");
    else
      set("websocket.check_origins", config::print(config::text_list{allowed}),
          *check);
  }

  void allow_tls_versions(bool tls_1_2, bool tls_1_3,
                          const hocon_value& origin) {
    if (!tls_1_2)
      set("ssl_options.min_version", R"("tlsv1.3")", origin);
    if (!tls_1_3)
      set("ssl_options.max_version", R"("tlsv1.2")", origin);
  }

  void carry_versions(const hocon_value& value) {
    const auto versions = texts_of(value);
    if (versions.empty())
      return;
    allow_tls_versions(is_among(versions, "tlsv1.2"),
                       is_among(versions, "tlsv1.3"), value);
    if (is_among(versions, "tlsv1.1") || is_among(versions, "tlsv1"))
      into_.leave_out(place_of(value),
                      key_of("ssl_options.versions")
                        + ": this broker does not support TLS before 1.2");
  }

  /// A TLS version without a cipher in the list is turned off. With OpenSSL's
  /// defaults it would bypass a list that demands pre-shared keys.
  void carry_ciphers(const hocon_value& value) {
    std::string of_1_2;
    std::string of_1_3;
    for (const auto& cipher : texts_of(value)) {
      auto& list = cipher.starts_with("TLS_") ? of_1_3 : of_1_2;
      list += (list.empty() ? "" : ":") + cipher;
    }
    if (of_1_2.empty() && of_1_3.empty())
      return;
    allow_tls_versions(!of_1_2.empty(), !of_1_3.empty(), value);
    if (!of_1_2.empty())
      set("ssl_options.ciphers", config::quoted(of_1_2), value);
    if (!of_1_3.empty())
      set("ssl_options.ciphersuites", config::quoted(of_1_3), value);
  }

  void carry_zone() {
    if (listener_.zone != "default")
      into_.set_text(key_of("zone"), listener_.zone, listener_.at);
    const auto* const mqtt = conf_.find("zones", listener_.zone, "mqtt");
    if (mqtt == nullptr)
      return;
    for (const auto& member : mqtt->members) {
      const auto& key = member.key;
      const auto meaning = meaning_of("mqtt." + key, member.value);
      if (key == "strict_mode" || meaning.needs_nothing())
        continue;
      const auto path = "zones." + listener_.zone + ".mqtt." + key;
      const bool is_tuning = is_mqtt_tuning(key);
      if (key == "message_expiry_interval" && member.value.text == "infinity")
        set(key, R"("4294967295s")", member.value);
      else if (is_among(zone_keys_of_listener, key))
        into_.set(key_of(key), toml_of(member.value), place_of(member.value),
                  is_tuning ? if_refused::omit : if_refused::close);
      else if (is_tuning
               || (key == "exclusive_subscription"
                   && (is_on(&member.value)
                       || !is_on(conf_.find("mqtt", key)))))
        into_.leave_out(place_of(member.value),
                        path + " is left out: [" + listener_.section
                          + "] uses the value of the section mqtt");
      else if (!is_mqtt_identity_setting(key))
        close(member.value, path + " cannot be set for one listener here");
    }
  }

  void carry_certificate_names() {
    const auto* const tls = listener_.find("ssl_options");
    const bool verifies = type_.encrypted && tls != nullptr
                          && text_or(tls->find("verify"), "") == "verify_peer";
    for (const std::string name :
         {"peer_cert_as_username", "peer_cert_as_clientid"}) {
      const auto* const value = mqtt_setting(name);
      if (!is_in_use(value))
        continue;
      if (verifies)
        set("ssl_options." + name,
            config::quoted(value->text == "dn" ? "dn_emqx" : value->text),
            *value);
      else if (is_in_use(listener_.find("proxy_protocol")))
        set("ssl_options." + name,
            config::quoted(forwarded_certificate_part(value->text)), *value);
    }
  }

  import_draft& into_;
  const import_files& from_;
  const hocon_value& conf_;
  const emqx_listener& listener_;
  const listener_type& type_;
};

/// The listeners of one type that are not deleted.
std::vector<emqx_listener> listeners_of_type(import_draft& into,
                                             const listener_type& type,
                                             const hocon_value* configured,
                                             const std::string& file) {
  const std::string type_name{type.name};
  std::vector<emqx_listener> found;
  std::set<std::string> names{"default"};
  const auto add = [&](const std::string& name, const hocon_value* settings) {
    auto valid = valid_listener_name(name);
    for (int n = 2; name != "default" && !names.insert(valid).second; ++n)
      valid = valid_listener_name(name) + '-' + std::to_string(n);
    emqx_listener listener;
    listener.emqx_id = type_name + ':' + name;
    listener.id = type_name + ':' + valid;
    listener.section = "listeners." + type_name + '.' + valid;
    listener.settings = settings;
    listener.zone = text_or(listener.find("zone"), "default");
    listener.at =
      settings == nullptr ? import_place{file} : place_of(*settings);
    found.push_back(std::move(listener));
  };
  if (configured != nullptr)
    for (const auto& member : configured->members) {
      if (member.value.what == hocon_value::kind::object) {
        add(member.key, &member.value);
        continue;
      }
      if (member.value.text != "marked_for_deletion")
        into.leave_out(place_of(member.value),
                       "listeners." + type_name + '.' + member.key
                         + " is left out, because it is not an object");
      if (type.name == "tcp" && member.key == "default")
        into.set("listeners.tcp.default.enable", "false",
                 place_of(member.value));
    }
  if (configured != nullptr && configured->find("default") != nullptr)
    return found;
  if (type.encrypted)
    into.leave_out({file}, "EMQX's default listener on "
                             + std::string{type.bind}
                             + " is left out, because it uses sample "
                               "certificates; configure [listeners."
                             + type_name + ".default] with your own");
  else
    add("default", nullptr);
  return found;
}

} // namespace

std::string forwarded_certificate_part(const std::string& part) {
  return part == "dn" ? "cn" : part;
}

bool is_mqtt_identity_setting(std::string_view key) {
  return key.starts_with("peer_cert_as_") || key == "use_username_as_clientid"
         || key == "clientid_override" || key == "namespace_as_mountpoint"
         || key == "strict_mode";
}

std::vector<emqx_listener> import_emqx_listeners(import_draft& into,
                                                 const import_files& from,
                                                 const hocon_value& conf,
                                                 const std::string& file) {
  if (const auto* const configured = conf.find("listeners"))
    for (const auto& member : configured->members) {
      const auto is_type = [&member](const auto& type) {
        return type.name == member.key;
      };
      if (member.value.what != hocon_value::kind::object)
        into.close_all(place_of(member.value),
                       "listeners." + member.key + " is not an object");
      else if (std::none_of(listener_types.begin(), listener_types.end(),
                            is_type))
        into.leave_out(place_of(member.value),
                       "listeners." + member.key
                         + " is left out: this broker has no such listeners");
    }
  std::vector<emqx_listener> all;
  for (const auto& type : listener_types)
    for (auto& listener : listeners_of_type(
           into, type, conf.find("listeners", type.name), file)) {
      listener_importer{into, from, conf, listener, type}.run();
      all.push_back(std::move(listener));
    }
  return all;
}

} // namespace troupe::cli
