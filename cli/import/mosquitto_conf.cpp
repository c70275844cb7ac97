#include "cli/import/mosquitto_conf.hpp"

#include "base/ascii.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <filesystem>
#include <utility>

namespace troupe::cli {

namespace {

namespace fs = std::filesystem;

using namespace std::string_view_literals;

constexpr auto of_listener =
  std::to_array<std::string_view>({"accept_protocol_versions",
                                   "bind_interface",
                                   "cafile",
                                   "capath",
                                   "certfile",
                                   "ciphers",
                                   "ciphers_tls1.3",
                                   "crlfile",
                                   "dhparamfile",
                                   "disable_client_cert_date_checks",
                                   "enable_proxy_protocol",
                                   "http_dir",
                                   "keyfile",
                                   "listener_allow_anonymous",
                                   "listener_auto_id_prefix",
                                   "max_connections",
                                   "max_qos",
                                   "max_topic_alias",
                                   "max_topic_alias_broker",
                                   "maximum_qos",
                                   "mount_point",
                                   "protocol",
                                   "proxy_protocol_v2_require_tls",
                                   "psk_hint",
                                   "require_certificate",
                                   "socket_domain",
                                   "tls_engine",
                                   "tls_engine_kpass_sha1",
                                   "tls_keyform",
                                   "tls_version",
                                   "use_identity_as_username",
                                   "use_subject_as_username",
                                   "use_username_as_clientid",
                                   "websockets_origin"});

/// Of the listener with `per_listener_settings`, else of the broker.
constexpr auto of_security = std::to_array<std::string_view>(
  {"acl_file", "allow_anonymous", "allow_zero_length_clientid", "auth_plugin",
   "auto_id_prefix", "password_file", "plugin", "psk_file"});

constexpr auto of_bridge = std::to_array<std::string_view>(
  {"address", "addresses", "cleansession", "clientid", "idle_timeout",
   "keepalive_interval", "notification_topic", "notifications",
   "notifications_local_only", "password", "restart_timeout", "round_robin",
   "start_type", "threshold", "topic", "try_private", "username"});

/// Mosquitto's order of included files, of which the last has the last word:
/// A.conf, a.conf, B.conf, b.conf.
bool comes_before(const std::string& a, const std::string& b) {
  const auto rank = [](char c) {
    return std::pair{std::toupper(static_cast<unsigned char>(c)), c};
  };
  return std::lexicographical_compare(
    a.begin(), a.end(), b.begin(), b.end(),
    [&rank](char x, char y) { return rank(x) < rank(y); });
}

class reader {
public:
  reader(import_draft& into, const import_files& from, mosquitto_conf& conf)
    : into_(into),
      from_(from),
      conf_(conf) {}

  void read(const import_file& file, bool included) {
    // Each file begins outside of listeners and bridges.
    listener_ = none;
    bridge_ = false;
    std::string_view rest = file.text;
    for (std::size_t line = 1; !rest.empty(); ++line) {
      const auto text = take_trimmed_line(rest);
      if (text.empty() || text.front() == '#')
        continue;
      const auto behind = std::min(text.find_first_of(" \t"), text.size());
      const import_place at{file.name, line};
      const auto word = base::lower_case(text.substr(0, behind));
      // Mosquitto ignores what follows a value, so people put comments there.
      const auto comment = std::min(text.find(" #"), text.find("\t#"));
      const std::string value{
        base::trimmed(text.substr(0, comment).substr(behind))};
      if (word == "include_dir")
        include(value, at, included);
      else
        take(word, {value, at});
    }
  }

private:
  static constexpr std::size_t none = ~std::size_t{0};

  void include(const std::string& directory, const import_place& at,
               bool included) {
    if (included) {
      into_.leave_out(
        at, "include_dir is ignored outside the main file, as in Mosquitto");
      return;
    }
    const auto place = from_.place_of(directory, at.file);
    std::vector<std::string> names;
    std::error_code error;
    for (fs::directory_iterator x{place, error}, end; !error && x != end;
         x.increment(error))
      if (x->path().extension() == ".conf")
        names.push_back(x->path().string());
    if (error) {
      into_.close_all(at, "the included directory " + directory
                            + " cannot be read (" + error.message()
                            + "); copy it beside this file, and import again");
      return;
    }
    std::sort(names.begin(), names.end(), comes_before);
    const auto listener = listener_;
    const auto bridge = bridge_;
    for (const auto& name : names)
      read(from_.read(name), true);
    listener_ = listener;
    bridge_ = bridge;
  }

  void take(const std::string& word, const mosquitto_option& x) {
    const bool is_plugin =
      word == "plugin" || word == "auth_plugin" || word == "global_plugin";
    if (is_plugin)
      dynamic_by_ = x.value.contains("mosquitto_dynamic_security") ? word : "";
    if (is_plugin && !dynamic_by_.empty())
      return; // It does nothing without the option below.
    if (!dynamic_by_.empty() && word.ends_with("_opt_config_file")) {
      const bool is_own = conf_.per_listener && dynamic_by_ != "global_plugin";
      if (is_own && listener_ == none)
        listener_ = default_listener(x.at);
      (is_own ? conf_.listeners[listener_].options : conf_.options)
        .put(dynamic_security_option, x);
    } else if (word == "connection") {
      bridge_ = true;
      into_.leave_out(x.at,
                      "the bridge " + x.value
                        + " is left out: create an mqtt connector with an "
                          "action for outgoing and a source for incoming "
                          "messages, see docs/reference/connectors.md");
    } else if (word == "listener") {
      begin_listener(x);
    } else if (word.starts_with("bridge_") || word.starts_with("local_")
               || word.starts_with("remote_")
               || std::ranges::contains(of_bridge, word)) {
      if (!bridge_)
        into_.leave_out(x.at, "this bridge option is ignored, because no "
                              "connection line precedes it");
    } else if (word == "per_listener_settings") {
      conf_.per_listener =
        base::lower_case(x.value) != "false" && x.value != "0";
    } else if (word == "port" || word == "bind_address") {
      listener_ = default_listener(x.at);
      auto& made = conf_.listeners[listener_];
      if (!std::exchange(default_is_explicit_, true))
        made.host.clear();
      if (word == "port")
        made.port = port_of(x.value);
      else
        made.host = x.value;
    } else if (std::ranges::contains(of_listener, word)
               || (conf_.per_listener
                   && std::ranges::contains(of_security, word))) {
      if (listener_ == none)
        listener_ = default_listener(x.at);
      conf_.listeners[listener_].options.put(word, x);
    } else {
      conf_.options.put(word, x);
    }
  }

  /// `listener 1883 [address] # why`
  void begin_listener(const mosquitto_option& x) {
    bridge_ = false;
    const auto end = std::min(x.value.find_first_of(" \t"), x.value.size());
    auto host =
      std::string{base::trimmed(std::string_view{x.value}.substr(end))};
    host = host.substr(0, host.find_first_of(" \t#"));
    mosquitto_listener made;
    made.port = port_of(x.value.substr(0, end));
    made.host = std::move(host);
    made.at = x.at;
    conf_.listeners.push_back(std::move(made));
    listener_ = conf_.listeners.size() - 1;
  }

  std::size_t default_listener(const import_place& at) {
    if (default_ == none) {
      // Without port or bind_address, Mosquitto 2 serves only its own machine.
      auto& listener = conf_.listeners.emplace_back();
      listener.host = "localhost";
      listener.at = at;
      default_ = conf_.listeners.size() - 1;
    }
    return default_;
  }

  /// What is no port is one that the settings refuse.
  static unsigned port_of(const std::string& text) {
    unsigned port = 0;
    const auto* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, port);
    return read.ec == std::errc{} && read.ptr == end ? port : 65'536;
  }

  import_draft& into_;
  const import_files& from_;
  mosquitto_conf& conf_;
  std::size_t listener_ = none; ///< that options are for
  std::size_t default_ = none;  ///< without a line `listener`
  bool default_is_explicit_ = false;
  bool bridge_ = false;
  /// The option that has loaded the last plugin, if that is dynamic security.
  std::string dynamic_by_;
};

} // namespace

bool mosquitto_options::is_true(std::string_view name) const {
  const auto text = base::lower_case(value(name));
  return text == "true" || text == "1";
}

bool mosquitto_options::is_not_false(std::string_view name) const {
  const auto text = base::lower_case(value(name));
  return find(name) != nullptr && text != "false" && text != "0";
}

mosquitto_conf read_mosquitto_conf(import_draft& into, const import_files& from,
                                   const import_file& file) {
  mosquitto_conf made;
  reader{into, from, made}.read(file, false);
  return made;
}

} // namespace troupe::cli
