#include "config/rules.hpp"

#include "base/cluster_version.hpp"
#include "base/message_size.hpp"
#include "base/tenant_name.hpp"
#include "config/auto_subscribe.hpp"
#include "config/cluster_nodes.hpp"
#include "config/text.hpp"
#include "protocol/topic_keys.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace troupe::config {
namespace {

class checker {
public:
  checker(const settings& s, const origin_map& origins,
          std::vector<problem>& problems, std::vector<problem>& warnings)
    : s_{s},
      origins_{origins},
      problems_{problems},
      warnings_{warnings} {
    for (const auto& p : problems)
      wrong_.insert(p.key);
  }

  void anonymous_access();
  void same_address();
  /// Settings of earlier versions.
  /// Sections that are filled in, but are off because `enable` is missing.
  void forgotten_enable();
  void node_name();
  void paths();
  void socket_path();
  void listeners();
  void https();
  void file_listener();
  void origins(const std::string& key, const text_list& list);
  void cluster();
  void topic_keys();
  void deliveries();

private:
  /// Warns if `key` is missing although a key with one of `prefixes` is set.
  void expect_enable(const std::string& key,
                     std::initializer_list<std::string_view> prefixes,
                     const char* consequence);
  void tls(const std::string& section, const ssl_options& of);
  /// @param forwarded  whether the listener expects PROXY headers.
  void client_certificates(const std::string& section, const ssl_options& of,
                           bool forwarded);
  void websocket(const std::string& section, const config::websocket& of);

  [[nodiscard]] bool is_wrong(const std::string& key) const {
    return wrong_.contains(key);
  }
  [[nodiscard]] problem about(const std::string& key, std::string text) const {
    const auto from = origins_.find(key);
    return {from == origins_.end() ? "default" : from->second, key,
            std::move(text)};
  }
  void refuse(const std::string& key, std::string text) {
    problems_.push_back(about(key, std::move(text)));
  }
  /// Key and address of everything that is opened; wrong ones are left out.
  [[nodiscard]] std::vector<std::pair<std::string, address>> opened() const;

  const settings& s_;
  const origin_map& origins_;
  std::vector<problem>& problems_;
  std::vector<problem>& warnings_;
  std::set<std::string> wrong_;
};

std::vector<std::pair<std::string, address>> checker::opened() const {
  std::vector<std::pair<std::string, address>> all;
  const auto add = [&](const std::string& section, bool enable,
                       const address& bind) {
    if (enable && !is_wrong(section + ".enable")
        && !is_wrong(section + ".bind"))
      all.emplace_back(section + ".bind", bind);
  };
  for_each_kind(s_.listeners, [&](auto kind, const auto& of_kind) {
    if constexpr (kind != listener_kind::local)
      for (const auto& [name, x] : of_kind)
        add(listener_section(kind, name), x.common.enable, x.common.bind);
  });
  add("http", s_.http.enable, s_.http.bind);
  add("https", s_.https.enable, s_.https.bind);
  add("devices.files", s_.device_files.enable, s_.device_files.bind);
  add("cluster", s_.cluster.enable, s_.cluster.bind);
  return all;
}

void checker::anonymous_access() {
  if (is_wrong("allow_anonymous"))
    return;
  const bool knows = !s_.auth_users.file.empty()
                     || !s_.auth_users.clientid_file.empty()
                     || !s_.auth_users.import_file.empty()
                     || s_.auth_certificate.enable || s_.has_authenticators
                     || s_.has_hook_servers || s_.devices.sole_authenticator;
  for_each_kind(s_.listeners, [&](auto kind, const auto& all) {
    if constexpr (kind != listener_kind::local)
      for (const auto& [name, x] : all) {
        const auto section = listener_section(kind, name);
        const auto& of = x.common;
        if (!of.enable || is_wrong(section + ".enable")
            || is_wrong(section + ".bind"))
          continue;
        // What comes of a balancer comes of elsewhere.
        const std::string proxy_key = of.proxy_protocol ? "proxy_protocol"
                                      : x.ws.trusted_proxies.texts.empty()
                                        ? ""
                                        : "websocket.trusted_proxies";
        if (of.bind.is_loopback() && proxy_key.empty())
          continue;
        const auto key = section + ".bind";
        const auto open =
          print(of.bind)
          + (!proxy_key.empty() ? " has clients from other machines behind its "
                                  "load balancer ("
                                    + proxy_key + "), and "
                                : " is open to other machines, and ");
        if (!of.enable_authn)
          warnings_.push_back(
            about(key, open + "anybody can connect (enable_authn = false)"));
        else if (s_.root_keys.allow_anonymous)
          warnings_.push_back(
            about(key, open + "anybody can connect (allow_anonymous = true)"));
        else if (!knows)
          refuse(key,
                 open
                   + "no client could authenticate: configure users "
                     "(auth.users.file), "
                   + (proxy_key.empty() ? "bind to 127.0.0.1, " : "")
                   + "or set allow_anonymous = true; if only registered "
                     "devices connect, set devices.sole_authenticator = true");
      }
  });
}

void checker::same_address() {
  const auto host_of = [](const address& a) {
    return a.host.empty() ? "0.0.0.0" : a.host;
  };
  const auto all = opened();
  for (std::size_t i = 0; i < all.size(); ++i)
    for (std::size_t j = 0; j < i; ++j) {
      const auto& a = all[i].second;
      const auto& b = all[j].second;
      if (a.port == 0 || a.port != b.port || host_of(a) != host_of(b))
        continue;
      refuse(all[i].first, print(a) + " is the address of " + all[j].first
                             + " too: give one of them another port");
      break;
    }
  std::map<std::string, std::string> files;
  for (const auto& [name, x] : s_.listeners.local) {
    const auto key = listener_section(listener_kind::local, name) + ".bind";
    if (!x.common.enable || is_wrong(key))
      continue;
    const auto [first, is_new] = files.emplace(x.common.bind, key);
    if (!is_new)
      refuse(key, x.common.bind + " is the file of " + first->second
                    + " too: give one of them another");
  }
}

void checker::expect_enable(const std::string& key,
                            std::initializer_list<std::string_view> prefixes,
                            const char* consequence) {
  if (origins_.contains(key))
    return;
  for (const auto& [given, where] : origins_) {
    // A single node also uses this one, for the format of its data.
    if (given == "cluster.max_version")
      continue;
    for (const auto prefix : prefixes)
      if (given.starts_with(prefix))
        return warnings_.push_back(
          {where, key,
           "is not set, so " + given + " has no effect and " + consequence
             + ": set it to true, or to false if you intend this"});
  }
}

void checker::forgotten_enable() {
  expect_enable("cluster.enable", {"cluster."}, "this node serves alone");
  // The listener for firmware files may be the user of the certificate.
  expect_enable("https.enable", {s_.device_files.tls ? "https.bind" : "https."},
                "HTTPS is not served");
  expect_enable("devices.files.enable",
                {"devices.files.bind", "devices.files.tls",
                 "devices.files.max_connections"},
                "this node serves no firmware files");
  expect_enable("devices.renewal.enable", {"devices.renewal."},
                "devices cannot renew their certificates");
  expect_enable("auth.certificate.enable", {"auth.certificate."},
                "certificates authenticate no client");
  expect_enable("flapping_detect.enable", {"flapping_detect."},
                "flapping clients are not banned");
  expect_enable("slow_subs.enable", {"slow_subs."},
                "slow subscribers are not recorded");
  expect_enable("dashboard.sso.ldap.enable", {"dashboard.sso.ldap."},
                "LDAP users cannot log in");
  expect_enable("dashboard.sso.oidc.enable", {"dashboard.sso.oidc."},
                "single sign-on is off");
}

void checker::node_name() {
  const auto fits = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z')
           || (c >= 'A' && c <= 'Z')
           || std::string_view{"._@-"}.find(c) != std::string_view::npos;
  };
  if (!is_wrong("node.name") && !std::ranges::all_of(s_.node.name, fits))
    refuse("node.name", quoted(s_.node.name)
                          + " has other characters than letters, digits and "
                            ". _ @ -");
}

void checker::paths() {
  const auto check = [&](const char* key, const std::string& path) {
    if (path.find('\0') != std::string::npos)
      refuse(key, "a path cannot contain zero bytes");
  };
  check("node.data_dir", s_.node.data_dir);
  check("storage.backup_dir", s_.storage.backup_dir);
  check("storage.encryption_key_file", s_.storage.encryption_key_file);
  // Arguments could hold a PIN, so the message does not quote the value.
  if (const auto& command = s_.storage.encryption_key_command;
      !command.empty()
      && (!command.starts_with('/')
          || std::ranges::any_of(command,
                                 [](unsigned char c) { return c <= ' '; })))
    refuse("storage.encryption_key_command",
           "must be the absolute path of a program, without "
           "spaces or arguments; put those into a script");
  check("log.file", s_.log.file);
  check("ctl.socket", s_.ctl.socket);
}

void checker::socket_path() {
  // sockaddr_un has room for 107 bytes and a zero.
  constexpr std::size_t longest = 107;
  const auto& dir = s_.node.data_dir;
  const auto& socket = s_.ctl.socket;
  if (is_wrong("node.data_dir") || is_wrong("ctl.socket"))
    return;
  if (!socket.starts_with('/') && dir.size() + 1 + socket.size() > longest)
    refuse("ctl.socket",
           "below node.data_dir the path is longer than the 107 bytes of a "
           "Unix socket: set an absolute path, such as "
           "\"/run/troupe/troupe.sock\"");
}

void checker::websocket(const std::string& section,
                        const config::websocket& of) {
  if (!of.path.starts_with('/') && of.path != "*")
    refuse(section + ".mqtt_path", "does not begin with a slash");
  if (of.fail_if_no_subprotocol && of.subprotocols.texts.empty())
    refuse(section + ".supported_subprotocols",
           "is empty, so no client could connect: name one, such as mqtt, or "
           "set fail_if_no_subprotocol = false");
  origins(section + ".check_origins", of.allow_origins);
  // A name that no request can have would give clients the proxy's address.
  const auto check_header = [&](const char* key, const std::string& name) {
    if (name.find_first_not_of("-_0123456789abcdefghijklmnopqrstuvwxyz"
                               "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
        != std::string::npos)
      refuse(
        section + key,
        config::quoted(name)
          + " is not the name of a header: use only letters, digits, - and _");
  };
  check_header(".proxy_address_header", of.proxy_address_header);
  check_header(".proxy_port_header", of.proxy_port_header);
}

void checker::origins(const std::string& key, const text_list& list) {
  for (const auto& one : list.texts) {
    const auto host = one.find("://");
    const bool is_origin =
      host != std::string::npos && host != 0 && host + 3 != one.size()
      && one.find_first_of("/?# ", host + 3) == std::string::npos
      && std::none_of(one.begin(), one.end(),
                      [](char c) { return c >= 'A' && c <= 'Z'; });
    if (!is_origin)
      refuse(key,
             quoted(one)
               + " is not an origin as browsers send it: write the scheme, the "
                 "host and any non-default port in lower case, without a path, "
                 "such as https://desk.example:8443");
  }
}

void checker::tls(const std::string& section, const ssl_options& of) {
  const auto wrong = [&](const char* name, const char* text) {
    refuse(section + name, text);
  };
  if (of.certfile.empty() && of.psk_file.empty())
    wrong(".certfile", "is missing: name the file with the server's "
                       "certificate (and .keyfile with its key)");
  if (!of.certfile.empty() && of.keyfile.empty())
    wrong(".keyfile", "is missing: name the file with the key of certfile");
  if (of.verify == verify_mode::verify_peer && of.cacertfile.empty())
    wrong(".cacertfile", "is missing: with verify_peer, name the file with the "
                         "CAs that sign clients' certificates");
  if (!of.crl_urls.texts.empty() && of.verify != verify_mode::verify_peer)
    wrong(".crl.urls",
          "needs verify = \"verify_peer\", because otherwise no client is "
          "asked for a certificate");
  if (of.min_version > of.max_version)
    wrong(".min_version", "is above max_version");
  if (of.national) {
    const auto* fixed =
      "cannot be combined with national = true, which allows "
      "only TLS 1.3 with SM2, SM3 and SM4: remove one of them";
    if (of.max_version != tls_version::tls_1_3)
      wrong(".max_version", fixed);
    if (!of.ciphers.empty())
      wrong(".ciphers", fixed);
    if (!of.ciphersuites.empty())
      wrong(".ciphersuites", fixed);
    if (!of.groups.empty())
      wrong(".groups", fixed);
    if (!of.psk_file.empty())
      wrong(".psk_file", fixed);
  }
  if (!of.ocsp_responder_url.empty()
      && !of.ocsp_responder_url.starts_with("http://"))
    wrong(".ocsp.responder_url", "does not begin with http://");
}

void checker::client_certificates(const std::string& section,
                                  const ssl_options& of, bool forwarded) {
  const bool verifies = of.verify == verify_mode::verify_peer;
  const auto needs_certificate = [&](const char* name) {
    if (!verifies && !forwarded)
      refuse(
        section + name,
        "needs clients' certificates: set verify = \"verify_peer\" for TLS, or "
        "a listener's proxy_protocol = true if a load balancer ends TLS");
  };
  if (of.fail_if_no_peer_cert)
    needs_certificate(".fail_if_no_peer_cert");
  for (const auto& [name, part] :
       {std::pair{".peer_cert_as_username", of.peer_cert_as_username},
        std::pair{".peer_cert_as_clientid", of.peer_cert_as_clientid}}) {
    if (part == certificate_part::disabled)
      continue;
    needs_certificate(name);
    if (forwarded && !verifies && part != certificate_part::cn)
      refuse(section + name, "has to be cn, because a PROXY header has only "
                             "the common name of a certificate");
  }
  if (of.peer_cert_as_clientid != certificate_part::disabled
      && !of.fail_if_no_peer_cert)
    warnings_.push_back(about(
      section + ".peer_cert_as_clientid",
      "applies only to clients with a certificate, and other clients can use "
      "the same client identifiers: set fail_if_no_peer_cert = true"));
}

void checker::listeners() {
  for_each_kind(s_.listeners, [&](auto kind, const auto& all) {
    for (const auto& [name, x] : all) {
      const auto section = listener_section(kind, name);
      if (!x.common.enable || is_wrong(section + ".enable"))
        continue;
      for (const auto& one : x.common.versions.texts)
        if (one != "3.1" && one != "3.1.1" && one != "5.0")
          refuse(section + ".versions",
                 quoted(one) + " is not 3.1, 3.1.1 or 5.0");
      if (!read_tcp_keepalive(x.common.keepalive))
        refuse(
          section + ".tcp_options.keepalive",
          quoted(x.common.keepalive)
            + " is neither none nor like 240,30,5: the idle seconds and the "
              "seconds between probes (1 to 32767), and the probes (1 to "
              "127)");
      if (x.common.mountpoint.find_first_of("+#") != std::string::npos)
        refuse(section + ".mountpoint", "has a wildcard in it");
      if (!x.common.tenant.empty() && !base::is_namespace(x.common.tenant))
        refuse(section + ".namespace",
               quoted(x.common.tenant)
                 + " is not valid: " + std::string{base::tenant_name_help});
      const auto& mountpoint = x.common.mountpoint;
      if (mountpoint.find("${") != std::string::npos
          && !mountpoint.ends_with('/'))
        warnings_.push_back(
          about(section + ".mountpoint",
                quoted(mountpoint)
                  + " does not end with a slash, so the topics of one client "
                    "can be those of another whose name begins with its own "
                    "(1 and 12): write "
                  + quoted(mountpoint + '/')
                  + (mountpoint.find("${client_attrs.") == std::string::npos
                       ? ""
                       : ", unless each value ends with a slash")));
      if constexpr (kind == listener_kind::ssl || kind == listener_kind::wss)
        tls(section + ".ssl_options", x.ssl);
      client_certificates(section + ".ssl_options", x.ssl,
                          x.common.proxy_protocol);
      if constexpr (kind == listener_kind::ws || kind == listener_kind::wss)
        websocket(section + ".websocket", x.ws);
      if constexpr (kind == listener_kind::local)
        if (x.local.mode.find_first_not_of("01234567") != std::string::npos)
          refuse(section + ".unix_options.mode",
                 quoted(x.local.mode) + " is not an octal number such as 0660");
    }
  });
}

void checker::https() {
  origins("http.allowed_origins", s_.http.allowed_origins);
  if ((s_.https.enable && !is_wrong("https.enable"))
      || (s_.device_files.enable && s_.device_files.tls)) {
    tls("https.ssl_options", s_.https_tls);
    client_certificates("https.ssl_options", s_.https_tls, false);
  }
}

void checker::file_listener() {
  const std::string key = "devices.files.public_url";
  const auto& files = s_.device_files;
  const auto& url = files.public_url;
  if (url.empty()) {
    const auto& host = files.bind.host;
    if (files.enable && !is_wrong(key) && !is_wrong("devices.files.bind")
        && (host.empty() || host == "0.0.0.0" || host == "::"))
      refuse(key, "is missing, and devices.files.bind names no single "
                  "address: set the URL under which devices reach the "
                  "listener, such as http://firmware.example:18080");
    else if (files.enable && s_.cluster.enable)
      warnings_.push_back(
        about(key, "is missing, so the URLs of files name a single node, and "
                   "stop working when that node fails: set the URL of a load "
                   "balancer"));
    return;
  }
  // The URL is put into job documents as it is, with a path appended.
  const bool is_plain = std::all_of(url.begin(), url.end(), [](char c) {
    return c > ' ' && c <= '~' && c != '"' && c != '\\' && c != '?' && c != '#';
  });
  const bool has_scheme =
    url.starts_with("http://") || url.starts_with("https://");
  const auto host_at = url.find("//") + 2;
  if (!is_plain || !has_scheme || host_at == url.size() || url[host_at] == '/')
    refuse(key, quoted(url)
                  + " is not a URL such as https://firmware.example: it "
                    "needs http:// or https:// and a host, and has only "
                    "ASCII characters and no query");
}

void checker::topic_keys() {
  const std::string key = "shards.topic_keys";
  const auto& patterns = s_.shards.topic_keys.texts;
  if (patterns.empty() || is_wrong(key))
    return;
  if (auto text = protocol::topic_keys::problem_of(patterns); !text.empty())
    refuse(key, std::move(text));
  for (const auto& pattern : patterns)
    if (pattern.starts_with("spBv1.0/+/+"))
      warnings_.push_back(
        about(key, quoted(pattern)
                     + " gives each Sparkplug message type its own key, so "
                       "data can overtake a birth: write \"spBv1.0/+/*/+\""));
}

void checker::deliveries() {
  const std::string key = "auto_subscribe.topics";
  const auto& entries = s_.auto_subscribe.topics.tables;
  if (entries.size() > auto_subscriptions_max)
    refuse(key, "has more than " + std::to_string(auto_subscriptions_max)
                  + " entries: combine them with wildcards");
  for (std::size_t i = 0; i < entries.size(); ++i)
    if (const auto entry = read_auto_subscription(entries[i]); !entry)
      refuse(key,
             "entry " + std::to_string(i + 1) + ": " + entry.error().message);
  if (s_.mqtt.offline_qos0 && !s_.mqtt.mqueue_store_qos0)
    warnings_.push_back(about(
      "mqtt.offline_qos0", "has no effect: set mqtt.mqueue_store_qos0 = true"));
}

void checker::cluster() {
  if (const auto version = s_.cluster.max_version;
      version != 0 && !is_wrong("cluster.max_version")
      && (version < base::oldest_cluster_version
          || version > base::newest_cluster_version))
    refuse("cluster.max_version",
           "is " + std::to_string(version) + ", but this program supports "
             + std::to_string(base::oldest_cluster_version) + " to "
             + std::to_string(base::newest_cluster_version)
             + ": choose one of these versions, or remove the setting");
  for (auto& [key, text] : cluster_problems(s_))
    if (!is_wrong(key))
      refuse(key, std::move(text));
  auto lowered = s_;
  for (auto& [key, text] : lower_packet_sizes(lowered))
    refuse(key, std::move(text));
}

} // namespace

std::map<std::string, std::string> lower_packet_sizes(settings& values) {
  constexpr byte_size most{base::cluster_packet_max};
  std::map<std::string, std::string> lowered;
  const auto lower = [&](const std::string& section, byte_size& size) {
    if (!values.cluster.enable || size.count <= most.count)
      return;
    lowered[section + ".max_packet_size"] =
      print(size) + " is more than a cluster can carry without delaying other "
      + "clients: choose " + print(most)
      + " or less, and send larger files in parts";
    size = most;
  };
  lower("mqtt", values.mqtt.max_packet_size);
  for_each_kind(values.listeners, [&](auto kind, auto& all) {
    for (auto& [name, x] : all)
      if (auto& size = x.common.max_packet_size)
        lower(listener_section(kind, name), *size);
  });
  return lowered;
}

void check_rules(const settings& s, const origin_map& origins,
                 std::vector<problem>& problems,
                 std::vector<problem>& warnings) {
  checker c{s, origins, problems, warnings};
  c.anonymous_access();
  c.same_address();
  c.forgotten_enable();
  c.node_name();
  c.paths();
  c.socket_path();
  c.listeners();
  c.https();
  c.file_listener();
  c.cluster();
  c.topic_keys();
  c.deliveries();
}

} // namespace troupe::config
