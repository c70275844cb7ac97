#include "cli/import/mosquitto_listeners.hpp"

#include "base/ascii.hpp"
#include "config/text.hpp"

#include <netinet/in.h>
#include <set>
#include <sys/socket.h>
#include <unistd.h>

namespace troupe::cli {

namespace {

/// Mosquitto skips an address family that the machine lacks, whereas this
/// broker does not start.
bool machine_has_ipv6() {
  const int fd = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0)
    return false;
  sockaddr_in6 loopback{};
  loopback.sin6_family = AF_INET6;
  loopback.sin6_addr = in6addr_loopback;
  const bool bound =
    ::bind(fd, reinterpret_cast<const sockaddr*>(&loopback), sizeof loopback)
    == 0;
  ::close(fd);
  return bound;
}

/// One address, or an IPv4 and an IPv6 address.
std::vector<std::string> addresses_of(const mosquitto_listener& listener) {
  const auto& host = listener.host;
  const auto port = ':' + std::to_string(listener.port);
  if (host.starts_with('/'))
    return {host};
  if (listener.options.find("bind_interface") != nullptr)
    return {"127.0.0.1" + port};
  if (!host.empty() && host != "localhost")
    return {(host.find(':') == host.npos ? host : '[' + host + ']') + port};
  const auto domain = listener.options.value("socket_domain");
  std::vector<std::string> addresses;
  if (domain != "ipv6")
    addresses.push_back((host.empty() ? "0.0.0.0" : "127.0.0.1") + port);
  if (domain != "ipv4")
    addresses.push_back((host.empty() ? "[::]" : "[::1]") + port);
  return addresses;
}

/// The second address of a listener.
void bind_ipv6(import_draft& into, const std::string& section,
               const std::string& address, const import_place& at) {
  into.set_text(section + ".bind", address, at);
  if (!machine_has_ipv6()) {
    into.set(section + ".enable", "false", at);
    into.leave_out(at, '[' + section
                         + "] is written with enable = false: this machine "
                           "has no IPv6");
  }
}

bool names_clients(const mosquitto_options& options) {
  return options.is_not_false("use_identity_as_username")
         || options.is_not_false("use_subject_as_username");
}

class mosquitto_listener_importer {
public:
  mosquitto_listener_importer(import_draft& into, const import_files& from,
                              const mosquitto_conf& conf,
                              const named_listener& listener)
    : into_(into),
      from_(from),
      conf_(conf),
      listener_(listener),
      options_(listener.from->options) {}

  void run() {
    // Mosquitto admits a denied Will, and a long client ID in MQTT 3.1.
    into_.set(listener_.key("lenient"), "true", listener_.from->at);
    if (const auto* const option = options_.find("bind_interface"))
      into_.leave_out(option->at, "bind_interface cannot be carried over, so "
                                    + listener_.key("bind")
                                    + " is 127.0.0.1; set it to the address of "
                                    + option->value);
    if (const auto* const option = options_.find("mount_point")) {
      set_text("mountpoint", option->value, *option);
      into_.leave_out(option->at,
                      "subscribers get topics without the mount_point, which "
                      "Mosquitto 2.0.11 leaves in front of them");
      if (option->value.find("${") != std::string::npos)
        close(*option, "${ in a mountpoint begins a placeholder here");
    }
    if (const auto* const option = options_.find("enable_proxy_protocol"))
      into_.set(listener_.key("proxy_protocol"), "true", option->at);
    if (const auto* const option = options_.find("accept_protocol_versions"))
      carry_versions(*option);
    for (const std::string name :
         {"use_username_as_clientid", "proxy_protocol_v2_require_tls"})
      if (options_.is_not_false(name))
        close(*options_.find(name), name
                                      + " has no counterpart in this broker, "
                                        "and restricts clients");
    const auto& kind = listener_.kind;
    if (kind == "ssl" || kind == "wss")
      carry_tls();
    else if (names_clients(options_)
             || options_.is_not_false("require_certificate"))
      close({{}, listener_.from->at},
            "it demands client certificates, but has no certfile");
    if (kind == "ws" || kind == "wss")
      carry_websocket();
  }

private:
  void set_text(std::string_view key, const std::string& text,
                const mosquitto_option& origin) {
    into_.set_text(listener_.key(key), text, origin.at);
  }

  void close(const mosquitto_option& origin, const std::string& why) {
    into_.close(listener_.section(), origin.at, why);
  }

  void carry_versions(const mosquitto_option& option) {
    config::text_list versions;
    for (const auto& [theirs, ours] :
         {std::pair{'3', "3.1"}, {'4', "3.1.1"}, {'5', "5.0"}})
      if (option.value.find(theirs) != option.value.npos)
        versions.texts.emplace_back(ours);
    into_.set(listener_.key("versions"), config::print(versions), option.at);
  }

  void carry_websocket() {
    if (const auto* const option = options_.find("websockets_origin"))
      into_.set(listener_.key("websocket.check_origins"),
                '[' + config::quoted(option->value) + ']', option->at);
    const auto& at = listener_.from->at;
    into_.set_text(listener_.key("websocket.mqtt_path"), "*", at);
    into_.set(listener_.key("websocket.fail_if_no_subprotocol"), "false", at);
  }

  void carry_tls() {
    for (const auto& [theirs, ours] :
         {std::pair{"certfile", "ssl_options.certfile"},
          {"keyfile", "ssl_options.keyfile"},
          {"cafile", "ssl_options.cacertfile"},
          {"crlfile", "ssl_options.crlfile"}})
      if (const auto* const option = options_.find(theirs))
        set_text(ours, from_.place_of(option->value, option->at.file), *option);
    for (const auto& [theirs, ours] :
         {std::pair{"ciphers", "ssl_options.ciphers"},
          {"ciphers_tls1.3", "ssl_options.ciphersuites"}})
      if (const auto* const option = options_.find(theirs))
        set_text(ours, option->value, *option);
    if (const auto* const option = options_.find("tls_version"))
      set_text("ssl_options.min_version",
               option->value == "tlsv1.1" ? "tlsv1.2" : option->value, *option);
    const auto* const hint = options_.find("psk_hint");
    const auto* psk = options_.find("psk_file");
    if (psk == nullptr)
      psk = conf_.options.find("psk_file");
    if (psk != nullptr && hint != nullptr)
      set_text("ssl_options.psk_file", from_.place_of(psk->value, psk->at.file),
               *psk);
    const bool verifies = options_.is_not_false("require_certificate");
    if (names_clients(options_) && hint != nullptr)
      close(*hint, "this broker cannot use the PSK identity as the user name");
    else if (names_clients(options_) && !verifies)
      close({{}, listener_.from->at},
            "it takes user names from certificates without "
            "require_certificate, so Mosquitto refuses every client");
    if (verifies)
      carry_client_certificates(*options_.find("require_certificate"));
  }

  void carry_client_certificates(const mosquitto_option& origin) {
    set_text("ssl_options.verify", "verify_peer", origin);
    into_.set(listener_.key("ssl_options.fail_if_no_peer_cert"), "true",
              origin.at);
    if (!listener_.names_by_certificate())
      return;
    set_text("ssl_options.peer_cert_as_username",
             options_.is_not_false("use_identity_as_username") ? "cn"
                                                               : "dn_mosquitto",
             origin);
    into_.set(listener_.key("enable_authn"), "false", origin.at);
  }

  import_draft& into_;
  const import_files& from_;
  const mosquitto_conf& conf_;
  const named_listener& listener_;
  const mosquitto_options& options_;
};

/// @returns an empty text if this broker has no such listener.
std::string kind_of(const mosquitto_listener& listener) {
  const auto& options = listener.options;
  const auto protocol = base::lower_case(options.value("protocol"));
  const bool encrypted =
    options.find("certfile") != nullptr || options.find("psk_hint") != nullptr;
  const bool is_socket = listener.host.starts_with('/');
  if (protocol == "websockets" && !is_socket)
    return encrypted ? "wss" : "ws";
  if ((!protocol.empty() && protocol != "mqtt") || (is_socket && encrypted))
    return {};
  return is_socket ? "unix" : encrypted ? "ssl" : "tcp";
}

} // namespace

bool named_listener::names_by_certificate() const {
  const auto& options = from->options;
  return options.find("certfile") != nullptr && names_clients(options)
         && options.is_not_false("require_certificate");
}

std::vector<named_listener>
import_mosquitto_listeners(import_draft& into, const import_files& from,
                           const mosquitto_conf& conf,
                           const import_place& main) {
  std::vector<named_listener> all;
  std::set<std::string> ids;
  for (const auto& original : conf.listeners) {
    named_listener listener{&original, kind_of(original), "default"};
    if (listener.kind.empty()) {
      into.leave_out(original.at,
                     "this listener is left out: this broker has no listener "
                     "of that kind. Its own HTTP API is at http.bind");
      continue;
    }
    for (unsigned n = 1; !ids.insert(listener.id()).second; ++n)
      listener.name = "port-" + std::to_string(original.port)
                      + (n == 1 ? "" : '-' + std::to_string(n));
    const auto addresses = addresses_of(original);
    into.set_text(listener.key("bind"), addresses.front(), original.at);
    all.push_back(listener);
    if (addresses.size() == 2) {
      listener.name += "-ipv6";
      bind_ipv6(into, listener.section(), addresses.back(), original.at);
      all.push_back(std::move(listener));
    }
  }
  for (const auto& listener : all)
    mosquitto_listener_importer{into, from, conf, listener}.run();
  if (conf.listeners.empty()) { // Mosquitto serves both loopback addresses then
    bind_ipv6(into, "listeners.tcp.default-ipv6", "[::1]:1883", main);
    into.set("listeners.tcp.default.lenient", "true", main);
    into.set("listeners.tcp.default-ipv6.lenient", "true", main);
  } else if (!ids.contains("tcp:default")) {
    into.set("listeners.tcp.default.enable", "false", main);
  }
  into.set("mqtt.max_topic_levels", "201", main);
  if (conf.options.value("sys_interval") != "0")
    into.leave_out(main, "monitors find no statistics below $SYS/broker/ here; "
                         "give them $SYS/brokers/#, or /metrics at http.bind");
  return all;
}

} // namespace troupe::cli
