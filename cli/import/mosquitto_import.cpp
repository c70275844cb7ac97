#include "cli/import/mosquitto_import.hpp"

#include "cli/import/mosquitto_conf.hpp"
#include "cli/import/mosquitto_rules.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// How the value of an option becomes one of ours.
enum class form : std::uint8_t { number, bytes, seconds, boolean };

struct carried {
  std::string_view option;
  std::string_view key;
  form what;
  std::string_view zero; ///< in TOML notation, if 0 means something else
};

constexpr auto of_broker = std::to_array<carried>(
  {{"allow_zero_length_clientid", "mqtt.empty_clientid_allowed", form::boolean,
    ""},
   {"max_inflight_messages", "mqtt.max_inflight", form::number, "65535"},
   {"max_packet_size", "mqtt.max_packet_size", form::bytes, R"("256MB")"},
   {"max_queued_bytes", "mqtt.max_mqueue_bytes", form::bytes, R"("infinity")"},
   {"max_queued_messages", "mqtt.max_mqueue_len", form::number,
    R"("infinity")"},
   {"memory_limit", "overload.memory_limit", form::bytes, R"("machine")"},
   {"persistence", "storage.enable", form::boolean, ""},
   {"retain_available", "mqtt.retain_available", form::boolean, ""},
   {"sys_interval", "sys_topics.sys_msg_interval", form::seconds,
    R"("disabled")"},
   {"upgrade_outgoing_qos", "mqtt.upgrade_qos", form::boolean, ""}});

constexpr auto of_listener = std::to_array<carried>(
  {{"max_connections", "max_connections", form::number, ""},
   {"max_qos", "max_qos_allowed", form::number, ""}});

struct reason {
  std::string_view option;
  std::string_view why;
};

constexpr std::string_view no_plugins =
  "plug-ins of Mosquitto do not run here; users and rules that it kept have to "
  "be made again (troupe passwd, docs/operating/security.md)";
constexpr std::string_view no_counterpart = "has no counterpart here";
constexpr std::string_view not_needed =
  "is not needed: what was acknowledged is on the disk";

constexpr auto not_carried = std::to_array<reason>(
  {{"allow_duplicate_messages", no_counterpart},
   {"auth_plugin", no_plugins},
   {"auto_id_prefix", "clients without an identifier are given random ones"},
   {"autosave_interval", not_needed},
   {"autosave_on_changes", not_needed},
   {"capath", "write the certificates of that directory into one file, and "
              "name it in cacertfile"},
   {"check_retain_source", no_counterpart},
   {"clientid_prefixes",
    "clients of all identifiers can connect: refuse others what they may do, "
    "with client_pattern in the rules"},
   {"dhparamfile", "is not needed"},
   {"disable_client_cert_date_checks",
    "certificates that have expired are refused: renew them"},
   {"enable_control_api", no_plugins},
   {"global_max_clients", "give each listener its max_connections"},
   {"global_max_connections", "give each listener its max_connections"},
   {"global_plugin", no_plugins},
   {"http_dir", "no files are served over HTTP"},
   {"listener_auto_id_prefix",
    "clients without an identifier are given random ones"},
   {"log_facility", "systemd gives the log to syslog"},
   {"log_timestamp", "each line has the time"},
   {"log_timestamp_format", "each line has the time as RFC 3339 has it"},
   {"max_inflight_bytes", no_counterpart},
   {"max_keepalive", "mqtt.server_keepalive sets one for all MQTT 5 clients"},
   {"max_topic_alias", "mqtt.max_topic_alias counts for all listeners"},
   {"max_topic_alias_broker",
    "mqtt.max_topic_alias_out counts for all listeners"},
   {"message_size_limit", "mqtt.max_packet_size limits whole packets, topic "
                          "and properties included: set it"},
   {"persistence_file", "the data of Mosquitto is not taken over"},
   {"persistence_location",
    "the data of Mosquitto is not taken over; node.data_dir is where ours is"},
   {"pid_file", "the file troupe.lock in node.data_dir has the process"},
   {"plugin", no_plugins},
   {"plugin_load", no_plugins},
   {"plugin_use", no_plugins},
   {"proxy_protocol_v2_require_tls", no_counterpart},
   {"psk_hint", "clients are not told a hint"},
   {"queue_qos0_messages",
    "messages of QoS 0 are not kept for clients that are away"},
   {"retain_expiry_interval",
    "mqtt.message_expiry_interval is for all messages, and retained ones among "
    "them"},
   {"set_tcp_nodelay", "tcp_options.nodelay of each listener is true already"},
   {"tls_engine", no_counterpart},
   {"tls_engine_kpass_sha1", no_counterpart},
   {"tls_keyform", no_counterpart},
   {"use_username_as_clientid",
    "clients choose their identifiers; a session belongs to its user all the "
    "same (mqtt.session_owner_check)"},
   {"user", "the service says which user runs the broker"},
   {"websockets_headers_size", "requests may have 8 KB"},
   {"websockets_log_level", no_counterpart}});

/// Options that are looked at one by one.
constexpr auto special =
  std::to_array<std::string_view>({"accept_protocol_versions",
                                   "acl_file",
                                   "allow_anonymous",
                                   "bind_interface",
                                   "cafile",
                                   "certfile",
                                   "ciphers",
                                   "ciphers_tls1.3",
                                   "connection_messages",
                                   "crlfile",
                                   "enable_proxy_protocol",
                                   "keyfile",
                                   "listener_allow_anonymous",
                                   "log_dest",
                                   "log_type",
                                   "mount_point",
                                   "password_file",
                                   "persistent_client_expiration",
                                   "protocol",
                                   "psk_file",
                                   "require_certificate",
                                   "socket_domain",
                                   "tls_version",
                                   "use_identity_as_username",
                                   "use_subject_as_username",
                                   "websockets_origin"});

std::string lower_case(std::string text) {
  for (auto& c : text)
    if (c >= 'A' && c <= 'Z')
      c = static_cast<char>(c - 'A' + 'a');
  return text;
}

bool is_passwords(std::string_view text) {
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (!line.empty() && line.front() != '#')
      return line.find(":$") != line.npos
             || line.substr(0, line.find(' ')).find(':') != line.npos;
  }
  return false;
}

class mosquitto_importer {
public:
  mosquitto_importer(import_draft& into, const import_files& from)
    : into_(into),
      from_(from) {}

  void run() {
    for (const auto& x : from_.named())
      if (is_mosquitto_acl(x.text))
        acl_ = &x;
      else if (is_passwords(x.text))
        passwords_ = &x;
      else if (main_ != nullptr)
        throw std::runtime_error(
          x.name + ": " + main_->name
          + " is the configuration already: give the main file alone, its "
            "include_dir brings the others");
      else
        main_ = &x;
    if (main_ != nullptr)
      conf_ = read_mosquitto_conf(into_, from_, *main_);
    name_listeners();
    carry_broker();
    carry_log();
    for (auto& x : listeners_)
      carry_listener(x);
    carry_people();
    carry_rules();
  }

private:
  struct named_listener {
    const mosquitto_listener* from;
    std::string kind;
    std::string name;
    std::string key(std::string_view of) const {
      return "listeners." + kind + '.' + name + '.' + std::string{of};
    }
  };

  import_place whole_file() const {
    return {main_ == nullptr ? from_.named().front().name : main_->name, 0};
  }

  void carry(const carried& how, const std::string& key,
             const mosquitto_option& x) {
    const auto value = lower_case(x.value);
    const bool is_number =
      !value.empty() && value.find_first_not_of("0123456789") == value.npos;
    std::string toml;
    if (how.what == form::boolean && (value == "true" || value == "1"))
      toml = "true";
    else if (how.what == form::boolean && (value == "false" || value == "0"))
      toml = "false";
    else if (how.what == form::boolean || !is_number)
      return into_.leave_out(
        x.at, std::string{how.option} + ": " + x.value + " is no "
                + (how.what == form::boolean ? "true or false" : "number"));
    else if (value.find_first_not_of('0') == value.npos && !how.zero.empty())
      toml = how.zero;
    else if (how.what == form::seconds)
      toml = '"' + value + "s\"";
    else
      toml = value;
    into_.set(key, std::move(toml), x.at);
  }

  /// Says why, for those options that nothing here looks at.
  template <std::size_t N>
  void leave_out_others(const mosquitto_options& all,
                        const std::array<carried, N>& known) {
    for (const auto& [name, x] : all.all()) {
      const auto is = [&, option = std::string_view{name}](const auto& y) {
        return y.option == option;
      };
      if (std::any_of(known.begin(), known.end(), is)
          || std::find(special.begin(), special.end(), name) != special.end()
          || name.starts_with("plugin_opt_") || name.starts_with("auth_opt_")
          || name == "auth_plugin_deny_special_chars")
        continue;
      const auto* const why =
        std::find_if(not_carried.begin(), not_carried.end(), is);
      into_.leave_out(x.at, why == not_carried.end()
                              ? name
                                  + " is no option of Mosquitto that is "
                                    "known here"
                              : name + ": " + std::string{why->why});
    }
  }

  void carry_broker() {
    for (const auto& x : of_broker)
      if (const auto* const found = conf_.options.find(x.option))
        carry(x, std::string{x.key}, *found);
    leave_out_others(conf_.options, of_broker);
    // Without these, what worked with Mosquitto's defaults would not with ours.
    if (main_ != nullptr && !into_.has("mqtt.max_packet_size"))
      into_.set("mqtt.max_packet_size", R"("256MB")", whole_file());
    if (const auto* const x =
          conf_.options.find("persistent_client_expiration"))
      carry_expiry(*x);
    else if (main_ != nullptr)
      into_.set("mqtt.session_expiry_interval", R"("4294967294s")",
                whole_file());
  }

  /// `14d`; months and years have no exact length.
  void carry_expiry(const mosquitto_option& x) {
    const std::map<char, unsigned> days{
      {'d', 1}, {'w', 7}, {'m', 30}, {'y', 365}};
    auto number = x.value;
    const auto unit = number.empty() ? '\0' : number.back();
    if (!number.empty())
      number.pop_back();
    const bool good = !number.empty() && number.size() < 6
                      && number.find_first_not_of("0123456789") == number.npos
                      && (unit == 'h' || days.contains(unit));
    if (!good)
      return into_.leave_out(x.at, "persistent_client_expiration: " + x.value
                                     + " is no time such as 14d");
    into_.set("mqtt.session_expiry_interval",
              unit == 'h'
                ? '"' + number + "h\""
                : '"' + std::to_string(std::stoul(number) * days.at(unit))
                    + "d\"",
              x.at);
  }

  void carry_log() {
    if (const auto* const x = conf_.options.find("log_type"))
      if (x->value == "all" || x->value == "debug")
        into_.set_text("log.level", "debug", x->at);
    if (const auto* const x = conf_.options.find("connection_messages"))
      if (!conf_.options.is_true("connection_messages"))
        into_.set_text("log.clients", "none", x->at);
    const auto* const x = conf_.options.find("log_dest");
    if (x == nullptr)
      return;
    if (x->value == "none")
      into_.set_text("log.level", "off", x->at);
    else if (x->value.starts_with("file "))
      into_.leave_out(x->at, "log_dest: the log goes to standard error, which "
                             "systemd keeps; log.file names another file");
    else if (x->value != "stderr" && x->value != "stdout"
             && x->value != "syslog")
      into_.leave_out(x->at, "log_dest: the log goes to standard error");
  }

  void name_listeners() {
    std::set<std::string> taken;
    for (const auto& x : conf_.listeners) {
      const auto protocol = lower_case(x.options.value("protocol"));
      if (protocol == "http_api") {
        into_.leave_out(x.at, "the listener for Mosquitto's HTTP API: ours is "
                              "at http.bind");
        continue;
      }
      const bool encrypted = x.options.find("certfile") != nullptr
                             || x.options.find("psk_hint") != nullptr;
      std::string kind = protocol == "websockets" ? "ws" : "tcp";
      if (encrypted)
        kind = kind == "ws" ? "wss" : "ssl";
      if (x.host.starts_with('/'))
        kind = "unix";
      std::string name = "default";
      for (unsigned n = 1; !taken.insert(kind + ':' + name).second; ++n) {
        name = "port-" + std::to_string(x.port);
        if (n > 1)
          name += "-" + std::to_string(n);
      }
      listeners_.push_back({&x, std::move(kind), std::move(name)});
    }
    if (!conf_.listeners.empty() && !taken.contains("tcp:default"))
      into_.set("listeners.tcp.default.enable", "false", whole_file());
  }

  std::string bind_of(const mosquitto_listener& x) const {
    const auto port = std::to_string(x.port);
    if (x.host == "localhost")
      return "127.0.0.1:" + port;
    if (x.host.empty())
      return (x.options.value("socket_domain") == "ipv6" ? "[::]:" : "0.0.0.0:")
             + port;
    return x.host.find(':') == x.host.npos ? x.host + ':' + port
                                           : '[' + x.host + "]:" + port;
  }

  void carry_listener(const named_listener& to) {
    const auto& x = *to.from;
    const auto& options = x.options;
    into_.set_text(to.key("bind"), to.kind == "unix" ? x.host : bind_of(x),
                   x.at);
    if (const auto* const one = options.find("bind_interface")) {
      into_.set_text(to.key("bind"), "127.0.0.1:" + std::to_string(x.port),
                     x.at);
      into_.leave_out(one->at, "bind_interface: [" + to.key("bind")
                                 + "] is 127.0.0.1 until it is the address of "
                                 + one->value);
    }
    for (const auto& how : of_listener)
      if (const auto* const one = options.find(how.option);
          one != nullptr && one->value != "-1")
        carry(how, to.key(how.key), *one);
    if (const auto* const one = options.find("mount_point"))
      into_.set_text(to.key("mountpoint"), one->value, one->at);
    if (const auto* const one = options.find("enable_proxy_protocol"))
      into_.set(to.key("proxy_protocol"), "true", one->at);
    if (const auto* const one = options.find("accept_protocol_versions"))
      carry_versions(to, *one);
    if (to.kind == "ssl" || to.kind == "wss")
      carry_tls(to);
    if (to.kind == "ws" || to.kind == "wss") {
      if (const auto* const one = options.find("websockets_origin"))
        into_.set(to.key("websocket.check_origins"),
                  '[' + config::quoted(one->value) + ']', one->at);
      into_.leave_out(x.at, "Mosquitto takes WebSocket clients at any path, "
                            "and this broker at /mqtt: set "
                              + to.key("websocket.mqtt_path")
                              + " if yours ask for another one");
    }
    leave_out_others(options, of_listener);
  }

  void carry_versions(const named_listener& to, const mosquitto_option& x) {
    std::string all;
    for (const auto& [theirs, ours] :
         {std::pair{'3', "3.1"}, {'4', "3.1.1"}, {'5', "5.0"}})
      if (x.value.find(theirs) != x.value.npos)
        all += (all.empty() ? "\"" : ", \"") + std::string{ours} + '"';
    into_.set(to.key("versions"), '[' + all + ']', x.at);
  }

  void carry_tls(const named_listener& to) {
    const auto& options = to.from->options;
    const auto ssl = [&](std::string_view key) {
      return to.key("ssl_options." + std::string{key});
    };
    for (const auto& [theirs, ours] : {std::pair{"certfile", "certfile"},
                                       {"keyfile", "keyfile"},
                                       {"cafile", "cacertfile"},
                                       {"crlfile", "crlfile"}})
      if (const auto* const x = options.find(theirs))
        into_.set_text(ssl(ours), from_.place_of(x->value, x->at.file), x->at);
    for (const auto& [theirs, ours] :
         {std::pair{"ciphers", "ciphers"}, {"ciphers_tls1.3", "ciphersuites"}})
      if (const auto* const x = options.find(theirs))
        into_.set_text(ssl(ours), x->value, x->at);
    if (const auto* const x = options.find("tls_version"))
      into_.set_text(ssl("min_version"),
                     x->value == "tlsv1.1" ? "tlsv1.2" : x->value, x->at);
    const auto* psk = options.find("psk_file");
    if (psk == nullptr)
      psk = conf_.options.find("psk_file");
    if (psk != nullptr && options.find("psk_hint") != nullptr)
      into_.set_text(ssl("psk_file"), from_.place_of(psk->value, psk->at.file),
                     psk->at);
    const bool identity = names_by_certificate(*to.from);
    if (!identity && !options.is_true("require_certificate"))
      return;
    const auto* const why = options.find(
      options.is_true("require_certificate") ? "require_certificate"
      : options.is_true("use_identity_as_username")
        ? "use_identity_as_username"
        : "use_subject_as_username");
    into_.set_text(ssl("verify"), "verify_peer", why->at);
    into_.set(ssl("fail_if_no_peer_cert"), "true", why->at);
    if (!identity)
      return;
    // The certificate is the login, and no password is looked at.
    into_.set_text(ssl("peer_cert_as_username"),
                   options.is_true("use_identity_as_username") ? "cn" : "dn",
                   why->at);
    into_.set(to.key("enable_authn"), "false", why->at);
  }

  static bool names_by_certificate(const mosquitto_listener& x) {
    return x.options.find("certfile") != nullptr
           && (x.options.is_true("use_identity_as_username")
               || x.options.is_true("use_subject_as_username"));
  }

  const mosquitto_option* security(const mosquitto_listener& of,
                                   std::string_view option) const {
    return conf_.per_listener ? of.options.find(option)
                              : conf_.options.find(option);
  }

  bool takes_anonymous(const mosquitto_listener& x) const {
    if (x.options.find("listener_allow_anonymous") != nullptr)
      return x.options.is_true("listener_allow_anonymous");
    return conf_.per_listener ? x.options.is_true("allow_anonymous")
                              : conf_.options.is_true("allow_anonymous");
  }

  void carry_people() {
    std::set<std::string> read;
    const auto take = [&](const mosquitto_option* x) {
      if (x == nullptr || !read.insert(x->value).second)
        return;
      into_.ask_for_users();
      if (const auto file = from_.find(x->value, x->at.file))
        into_.add_users(file->text, file->name, {});
      else
        into_.leave_out(x->at, "password_file: " + x->value
                                 + " is not here, and nobody can log in: name "
                                   "it on the command line, too");
    };
    take(conf_.options.find("password_file"));
    for (const auto& x : listeners_)
      take(x.from->options.find("password_file"));
    if (read.empty() && passwords_ != nullptr) {
      into_.ask_for_users();
      into_.add_users(passwords_->text, passwords_->name, {});
    }
    if (read.size() > 1)
      into_.leave_out(whole_file(),
                      "the users of all listeners are one list here: each can "
                      "log in at all of them, and rules may name the listener");
    if (listeners_.empty()) { // Mosquitto is for this machine alone then
      const auto* const said = conf_.options.find("allow_anonymous");
      const bool open = said == nullptr
                          ? !into_.has_users()
                          : conf_.options.is_true("allow_anonymous");
      into_.set("allow_anonymous", open ? "true" : "false", whole_file());
      return;
    }
    carry_anonymous();
  }

  void carry_anonymous() {
    bool all = true;
    bool any_asks = false;
    for (const auto& x : listeners_) {
      if (names_by_certificate(*x.from))
        continue;
      all = all && takes_anonymous(*x.from);
      any_asks = any_asks || !takes_anonymous(*x.from);
    }
    into_.set("allow_anonymous", all ? "true" : "false", whole_file());
    if (any_asks)
      into_.ask_for_users();
    for (const auto& x : listeners_) {
      if (!takes_anonymous(*x.from) || names_by_certificate(*x.from))
        continue;
      if (security(*x.from, "password_file") == nullptr) {
        if (into_.has_users()) // of other listeners
          into_.set(x.key("enable_authn"), "false", x.from->at);
      } else if (!all) {
        into_.leave_out(x.from->at,
                        "allow_anonymous counts for all listeners here, and "
                        "another one does not have it: clients need a user "
                        "name at this one, too");
      }
    }
  }

  void carry_rules() {
    /// By file, then by mount point.
    std::map<std::string, std::map<std::string, mosquitto_view>> views;
    std::map<std::string, import_place> named_at;
    std::vector<const named_listener*> without;
    for (const auto& x : listeners_) {
      const auto* const acl = security(*x.from, "acl_file");
      if (acl == nullptr && (acl_ == nullptr || conf_.per_listener)) {
        without.push_back(&x);
        continue;
      }
      const auto file = acl == nullptr ? acl_->name : acl->value;
      named_at.emplace(file, acl == nullptr ? whole_file() : acl->at);
      const auto mount = x.from->options.value("mount_point");
      auto& view = views[file][mount];
      view.mount_point = mount;
      view.listeners.push_back(x.kind + ':' + x.name);
      view.anonymous = view.anonymous || takes_anonymous(*x.from);
    }
    if (listeners_.empty())
      if (const auto* const acl = conf_.options.find("acl_file");
          acl != nullptr || acl_ != nullptr) {
        const auto file = acl == nullptr ? acl_->name : acl->value;
        named_at.emplace(file, acl == nullptr ? whole_file() : acl->at);
        views[file][""].anonymous = !into_.has_users();
      }
    for (const auto& [name, by_mount] : views) {
      std::vector<mosquitto_view> all;
      for (const auto& [mount, view] : by_mount)
        all.push_back(view);
      if (views.size() == 1 && all.size() == 1 && without.empty())
        all[0].listeners.clear(); // it says nothing
      const auto& at = named_at.at(name);
      if (const auto file = from_.find(name, at.file)) {
        import_mosquitto_rules(into_, *file, all);
      } else {
        into_.decide_otherwise(false);
        into_.leave_out(at, "acl_file: " + name
                              + " is not here, and nobody may publish or "
                                "subscribe: name it on the command "
                                "line, too");
      }
    }
    if (!views.empty())
      for (const auto* x : without)
        into_.set(x->key("enable_authz"), "false", x->from->at);
  }

  import_draft& into_;
  const import_files& from_;
  const import_file* main_ = nullptr;
  const import_file* acl_ = nullptr;
  const import_file* passwords_ = nullptr;
  mosquitto_conf conf_;
  std::vector<named_listener> listeners_;
};

} // namespace

void import_mosquitto(import_draft& into, const import_files& from) {
  mosquitto_importer{into, from}.run();
}

} // namespace troupe::cli
