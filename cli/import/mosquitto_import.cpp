#include "cli/import/mosquitto_import.hpp"

#include "base/ascii.hpp"
#include "cli/import/mosquitto_access.hpp"
#include "cli/import/mosquitto_dynsec.hpp"
#include "cli/import/mosquitto_rules.hpp"
#include "config/text.hpp"

#include <algorithm>
#include <array>
#include <map>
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
   {"max_keepalive", "mqtt.max_keepalive", form::number, R"("infinity")"},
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
   {"max_qos", "max_qos_allowed", form::number, ""},
   {"maximum_qos", "max_qos_allowed", form::number, ""}});

struct reason {
  std::string_view option;
  std::string_view why;
};

constexpr std::string_view no_counterpart =
  "it has no counterpart in this broker";
constexpr std::string_view not_needed =
  "it is not needed, because acknowledged messages are already on the disk";
constexpr std::string_view random_ids =
  "clients without an identifier get a random one";
constexpr std::string_view per_listener_limit =
  "set max_connections for each listener instead";
constexpr std::string_view no_data =
  "Mosquitto's sessions and retained messages are not imported";

/// Options that give no client a right. An option that this file does not know
/// may restrict clients, and closes the listeners.
constexpr auto not_carried = std::to_array<reason>(
  {{"auto_id_prefix", random_ids},
   {"autosave_interval", not_needed},
   {"autosave_on_changes", not_needed},
   {"capath", "write the certificates of that directory into one file, and "
              "name it in cacertfile"},
   {"check_retain_source", no_counterpart},
   {"dhparamfile", "OpenSSL chooses the parameters"},
   {"disable_client_cert_date_checks",
    "expired certificates are refused here, so renew them"},
   {"enable_control_api", "use troupe ctl or the HTTP API"},
   {"global_max_clients", per_listener_limit},
   {"global_max_connections", per_listener_limit},
   {"http_dir", "this broker does not serve your files over HTTP"},
   {"listener_auto_id_prefix", random_ids},
   {"log_facility", "the log goes to standard error, which systemd collects"},
   {"log_timestamp", "each log line has a timestamp"},
   {"log_timestamp_format", "each log line has an RFC 3339 timestamp"},
   {"max_inflight_bytes", no_counterpart},
   {"max_topic_alias", "mqtt.max_topic_alias applies to all listeners"},
   {"max_topic_alias_broker",
    "mqtt.max_topic_alias_out applies to all listeners"},
   {"packet_buffer_size", no_counterpart},
   {"persistence_file", no_data},
   {"persistence_location", no_data},
   {"pid_file", "the process ID is in troupe.lock in node.data_dir"},
   {"psk_hint", "this broker sends no PSK hint"},
   {"queue_qos0_messages", "QoS 0 messages are not queued for offline clients"},
   {"retain_expiry_interval",
    "retained messages are removed as soon as they expire"},
   {"retained_persistence", not_needed},
   {"retry_interval", no_counterpart},
   {"set_tcp_nodelay", "tcp_options.nodelay is true by default"},
   {"store_clean_interval", no_counterpart},
   {"tls_engine", no_counterpart},
   {"tls_engine_kpass_sha1", no_counterpart},
   {"tls_keyform", no_counterpart},
   {"user", "the systemd unit sets the user that runs the broker"},
   {"websockets_headers_size", "a WebSocket request may have up to 8 KB"},
   {"websockets_log_level", no_counterpart}});

/// Why an option that is neither carried over nor harmless closes listeners.
std::string reason_to_close(const std::string& option) {
  if (option.find("plugin") != option.npos)
    return "a Mosquitto plugin may authenticate or authorize clients, and does "
           "not run here; create its users and ACL rules again, see "
           "docs/operating/security.md";
  if (option == "clientid_prefixes")
    return "clientid_prefixes cannot be carried over; restrict clients with "
           "client_pattern in acl.toml";
  // A line that is no option may come from a file of passwords.
  const bool is_word =
    option.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == option.npos;
  return (is_word ? option : "the first word of this line")
         + " is not a known option of Mosquitto and may restrict clients";
}

/// Options that are looked at one by one.
constexpr auto special =
  std::to_array<std::string_view>({"accept_protocol_versions",
                                   "acl_file",
                                   "allow_anonymous",
                                   "allow_duplicate_messages",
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
                                   "message_size_limit",
                                   "mount_point",
                                   "password_file",
                                   "persistent_client_expiration",
                                   "protocol",
                                   "proxy_protocol_v2_require_tls",
                                   "psk_file",
                                   "require_certificate",
                                   "socket_domain",
                                   "tls_version",
                                   "use_identity_as_username",
                                   "use_subject_as_username",
                                   "use_username_as_clientid",
                                   "websockets_origin"});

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
    for (const auto& file : from_.named()) {
      if (is_dynamic_security(file.text)) {
        named_.acl = named_.passwords = &file;
        continue;
      }
      auto& slot = is_mosquitto_acl(file.text) ? named_.acl
                   : is_passwords(file.text)   ? named_.passwords
                                               : named_.main;
      if (&slot == &named_.main && slot != nullptr)
        throw std::runtime_error(
          file.name + ": " + slot->name
          + " is a configuration file too; name only the main one, whose "
            "include_dir brings in the others");
      slot = &file;
    }
    std::vector<named_listener> listeners;
    if (named_.main != nullptr) {
      conf_ = read_mosquitto_conf(into_, from_, *named_.main);
      carry_broker();
      carry_log();
      listeners = import_mosquitto_listeners(into_, from_, conf_, whole_file());
    }
    for (const auto& listener : listeners)
      carry_limits(listener);
    import_mosquitto_access(into_, from_, conf_, listeners, named_);
  }

private:
  import_place whole_file() const { return {named_.main->name}; }

  void carry(const carried& how, const std::string& key,
             const mosquitto_option& x) {
    const auto value = base::lower_case(x.value);
    const bool is_number =
      !value.empty() && value.find_first_not_of("0123456789") == value.npos;
    std::string toml;
    if (how.what == form::boolean && (value == "true" || value == "1"))
      toml = "true";
    else if (how.what == form::boolean && (value == "false" || value == "0"))
      toml = "false";
    else if (how.what == form::boolean || !is_number)
      return into_.leave_out(
        x.at, std::string{how.option} + " is left out: its value is not "
                + (how.what == form::boolean ? "true or false" : "a number"));
    else if (value.find_first_not_of('0') == value.npos && !how.zero.empty())
      toml = how.zero;
    else if (how.what == form::seconds)
      toml = '"' + value + "s\"";
    else
      toml = value;
    into_.set(key, std::move(toml), x.at, if_refused::omit);
  }

  /// Deals with the options that nothing else reads.
  /// @param listener  null for the options of the broker
  template <std::size_t N>
  void leave_out_others(const mosquitto_options& all,
                        const std::array<carried, N>& known,
                        const named_listener* listener) {
    for (const auto& [name, x] : all.all()) {
      const auto is = [&, option = std::string_view{name}](const auto& y) {
        return y.option == option;
      };
      if (std::any_of(known.begin(), known.end(), is)
          || std::find(special.begin(), special.end(), name) != special.end()
          || name.starts_with("plugin_opt_") || name.starts_with("auth_opt_")
          || name == dynamic_security_option
          || name == "auth_plugin_deny_special_chars")
        continue;
      const auto* const why =
        std::find_if(not_carried.begin(), not_carried.end(), is);
      if (why != not_carried.end())
        into_.leave_out(x.at, name + " is left out: " + std::string{why->why});
      else if (listener != nullptr)
        into_.close(listener->section(), x.at, reason_to_close(name));
      else
        into_.close_all(x.at, reason_to_close(name));
    }
  }

  void carry_broker() {
    for (const auto& x : of_broker)
      if (const auto* const found = conf_.options.find(x.option))
        carry(x, std::string{x.key}, *found);
    leave_out_others(conf_.options, of_broker, nullptr);
    if (const auto* const limit = conf_.options.find("message_size_limit"))
      carry_payload_limit(*limit);
    // Mosquitto's option concerns only MQTT 3, and is false by default in 2.0.
    into_.set_text("mqtt.copy_per_subscription",
                   conf_.options.is_true("allow_duplicate_messages") ? "all"
                                                                     : "mqtt5",
                   whole_file());
    // Without these, what worked with Mosquitto's defaults would not with ours.
    if (!into_.has("mqtt.max_packet_size"))
      into_.set("mqtt.max_packet_size", R"("256MB")", whole_file());
    if (const auto* const x =
          conf_.options.find("persistent_client_expiration"))
      carry_expiry(*x);
  }

  /// This broker limits whole packets, which is slightly stricter.
  void carry_payload_limit(const mosquitto_option& limit) {
    const auto payload = config::read_integer(limit.value).value_or(0);
    const auto packet =
      config::read_integer(conf_.options.value("max_packet_size")).value_or(0);
    if (payload <= 0 || (packet > 0 && packet <= payload))
      return;
    into_.set("mqtt.max_packet_size", std::to_string(payload), limit.at,
              if_refused::omit);
    into_.leave_out(limit.at,
                    "message_size_limit becomes mqtt.max_packet_size, "
                    "which also counts the topic and properties");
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
      return into_.leave_out(x.at, "persistent_client_expiration is left out: "
                                   "its value is not a duration such as 14d");
    // Mosquitto also ends the sessions of MQTT 5 clients that ask for more.
    for (const auto* key :
         {"mqtt.session_expiry_interval", "mqtt.max_session_expiry_interval"})
      into_.set(key,
                unit == 'h'
                  ? '"' + number + "h\""
                  : '"' + std::to_string(std::stoul(number) * days.at(unit))
                      + "d\"",
                x.at, if_refused::omit);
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
    else if (x->value != "stderr" && x->value != "stdout"
             && x->value != "syslog")
      into_.leave_out(x->at, "log_dest is left out: the log goes to standard "
                             "error unless you set log.file to a path");
  }

  void carry_limits(const named_listener& listener) {
    const auto& options = listener.from->options;
    for (const auto& how : of_listener)
      if (const auto* const option = options.find(how.option);
          option != nullptr && option->value != "-1")
        carry(how, listener.key(how.key), *option);
    leave_out_others(options, of_listener, &listener);
  }

  import_draft& into_;
  const import_files& from_;
  mosquitto_files named_;
  mosquitto_conf conf_;
};

} // namespace

void import_mosquitto(import_draft& into, const import_files& from) {
  mosquitto_importer{into, from}.run();
}

} // namespace troupe::cli
