#include "server/settings/listeners.hpp"

#include "config/text.hpp"
#include "net/tcp.hpp"
#include "net/ticket_keys.hpp"
#include "net/tls_context.hpp"
#include "net/websocket_handshake.hpp"
#include "protocol/hash.hpp"
#include "server/settings/crl_refresher.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <stdexcept>

namespace troupe::server {

namespace {

std::string text_of(const config::address& x) {
  return (x.host.empty() ? "0.0.0.0" : "") + config::print(x);
}

actors::rate_limit rate_of(const std::optional<config::rate>& x,
                           std::uint64_t burst) {
  if (!x)
    return {};
  return {x->count, x->per, burst};
}

std::string path_below(const std::string& directory, const std::string& path) {
  return path.starts_with('/') ? path : directory + '/' + path;
}

net::tls_options tls_of(const config::ssl_options& x) {
  net::tls_options to;
  to.certificate_file = x.certfile;
  to.key_file = x.keyfile;
  to.key_password = x.password;
  to.sni_directory = x.sni_dir;
  to.ca_file = x.cacertfile;
  to.crl_file = x.crlfile;
  to.crl_refresh_interval = x.crl_refresh_interval;
  to.ask_client = x.verify == config::verify_mode::verify_peer;
  to.require_client = to.ask_client && x.fail_if_no_peer_cert;
  to.depth = x.depth;
  to.lowest = static_cast<net::tls_version>(x.min_version);
  to.highest = static_cast<net::tls_version>(x.max_version);
  to.ciphers = x.ciphers;
  to.cipher_suites = x.ciphersuites;
  to.groups = x.groups;
  to.national = x.national;
  to.server_chooses = x.honor_cipher_order;
  to.psk_file = x.psk_file;
  to.resumption = x.session_tickets;
  to.ticket_lifetime =
    std::chrono::duration_cast<std::chrono::seconds>(x.ticket_lifetime);
  to.tickets = net::ticket_keys::of_process();
  to.ocsp_file = x.ocsp_file;
  return to;
}

/// @param front  of a Control Packet, its fixed header wholly.
std::size_t packet_size(std::span<const std::uint8_t> front) {
  std::size_t size = 0;
  std::size_t at = 1;
  for (unsigned shift = 0; at < front.size(); shift += 7) {
    const auto digit = front[at++];
    size |= std::size_t{digit & 127U} << shift;
    if (digit < 128)
      break;
  }
  return at + size;
}

std::shared_ptr<const net::websocket_settings>
websocket_of(const config::websocket& x) {
  net::websocket_settings to;
  to.path = x.path;
  to.subprotocols = x.subprotocols.texts;
  to.fail_if_no_subprotocol = x.fail_if_no_subprotocol;
  to.origins = x.allow_origins.texts;
  to.allow_missing_origin = x.allow_origin_absence;
  to.compress = x.compress;
  to.proxy_address_header = x.proxy_address_header;
  to.proxy_port_header = x.proxy_port_header;
  if (x.mqtt_piggyback == config::piggyback::single)
    to.message_size = packet_size;
  return std::make_shared<const net::websocket_settings>(std::move(to));
}

/// @param section  of `x`
/// @throws std::runtime_error naming it
std::shared_ptr<const net::tls_context>
context_of(const std::string& section, const config::ssl_options& x,
           const std::string& listener, const std::string& data_dir) {
  try {
    auto options = tls_of(x);
    for (const auto& url : x.crl_urls.texts) {
      const auto name = std::to_string(protocol::hash64(listener + ' ' + url));
      options.crl_downloads.push_back(
        {url, x.crl_cacertfile, data_dir + "/crls/" + name + ".pem"});
      check_crl_download(options.crl_downloads.back());
    }
    auto made = std::make_shared<net::tls_context>(options, listener);
    if (const auto& url = x.ocsp_responder_url; !url.empty()) {
      if (!http_place::parse(url))
        throw net::tls_error("ocsp.responder_url = \"" + url
                             + "\" is not http://host[:port]/path");
      made->ocsp_request(); // can it be asked at all?
    }
    return made;
  } catch (const net::tls_error& e) {
    throw std::runtime_error(section + ": " + e.what());
  }
}

template <config::listener_kind K>
actors::listener_options options_of(const std::string& name,
                                    const config::listener<K>& x,
                                    const std::string& directory) {
  actors::listener_options to;
  to.kind = static_cast<actors::listener_kind>(K);
  to.name = name;
  if constexpr (K == config::listener_kind::local)
    to.bind = path_below(directory, x.bind);
  else
    to.bind = text_of(x.bind);
  to.max_connections = x.max_connections.value_or(0);
  to.max_conn_rate = rate_of(x.max_conn_rate, x.max_conn_burst);
  to.messages_rate = rate_of(x.messages_rate, x.messages_burst);
  if (x.bytes_rate)
    to.bytes_rate = {x.bytes_rate->bytes.count, x.bytes_rate->per,
                     x.bytes_burst.count};
  auto& limits = to.limits;
  if (x.max_packet_size)
    limits.max_packet_size =
      static_cast<std::uint32_t>(x.max_packet_size->count);
  limits.max_inflight = x.max_inflight;
  limits.receive_maximum = x.receive_maximum;
  limits.max_qos_allowed = x.max_qos_allowed;
  limits.retain_available = x.retain_available;
  limits.wildcard_subscription = x.wildcard_subscription;
  limits.shared_subscription = x.shared_subscription;
  if (x.max_subscriptions)
    limits.max_subscriptions = *x.max_subscriptions;
  limits.server_keepalive = x.server_keepalive;
  if (x.session_expiry_interval)
    limits.session_expiry_interval =
      shard::asked_interval(static_cast<std::uint32_t>(
        *x.session_expiry_interval / std::chrono::seconds{1}));
  if (x.message_expiry_interval)
    limits.message_expiry_interval = static_cast<std::uint32_t>(
      *x.message_expiry_interval / std::chrono::seconds{1});
  const auto speaks = [&](std::string_view version) {
    return std::ranges::contains(x.versions.texts, version);
  };
  to.versions = {speaks("3.1"), speaks("3.1.1"), speaks("5.0")};
  to.mountpoint = x.mountpoint;
  to.zone = x.zone;
  to.tenant = x.tenant;
  to.authentication = x.enable_authn;
  to.authorization = x.enable_authz;
  to.strict_topics = x.strict_topics;
  to.lenient = x.lenient;
  to.proxy_protocol = x.proxy_protocol;
  to.proxy_protocol_timeout = x.proxy_protocol_timeout;
  to.backlog = static_cast<int>(x.backlog);
  to.nodelay = x.nodelay;
  to.tcp_keepalive =
    config::read_tcp_keepalive(x.keepalive).value_or(to.tcp_keepalive);
  to.send_timeout = x.send_timeout.value_or(std::chrono::hours{24 * 365});
  to.output_high_watermark = x.high_watermark.count;
  return to;
}

} // namespace

std::vector<actors::listener_options>
listeners_of(const config::settings& from) {
  std::vector<actors::listener_options> all;
  std::string problems;
  config::for_each_kind(from.listeners, [&](auto kind, const auto& of_kind) {
    for (const auto& [name, x] : of_kind) {
      if (!x.common.enable)
        continue;
      auto one = options_of<kind()>(name, x.common, from.node.data_dir);
      one.username_from =
        static_cast<actors::certificate_part>(x.ssl.peer_cert_as_username);
      one.clientid_from =
        static_cast<actors::certificate_part>(x.ssl.peer_cert_as_clientid);
      one.needs_forwarded_certificate =
        x.ssl.fail_if_no_peer_cert
        && x.ssl.verify != config::verify_mode::verify_peer;
      if constexpr (kind == config::listener_kind::ssl
                    || kind == config::listener_kind::wss) {
        one.handshake_timeout = x.ssl.handshake_timeout;
        try {
          one.tls =
            context_of(config::listener_section(kind, name) + ".ssl_options",
                       x.ssl, one.id(), from.node.data_dir);
        } catch (const std::runtime_error& e) {
          problems += (problems.empty() ? "" : "\n") + std::string{e.what()};
        }
      }
      if constexpr (kind == config::listener_kind::ws
                    || kind == config::listener_kind::wss)
        one.websocket = websocket_of(x.ws);
      one.websocket_idle_timeout =
        x.ws.idle_timeout.value_or(config::milliseconds{0});
      one.refuses_other_proxies = x.ws.refuse_other_proxies;
      for (const std::string& text : x.ws.trusted_proxies.texts) {
        const auto parsed = auth::network::parse(text);
        if (const auto* proxies = std::get_if<auth::network>(&parsed))
          one.trusted_proxies.push_back(*proxies);
        else
          problems +=
            (problems.empty() ? "" : "\n")
            + config::listener_section(kind, name)
            + ".websocket.trusted_proxies: " + std::get<std::string>(parsed);
      }
      if constexpr (kind == config::listener_kind::local)
        one.mode =
          static_cast<unsigned>(std::strtoul(x.local.mode.c_str(), nullptr, 8));
      all.push_back(std::move(one));
    }
  });
  if (!problems.empty())
    throw std::runtime_error(problems);
  return all;
}

std::shared_ptr<const net::tls_context>
https_context_of(const config::settings& from) {
  return from.https.enable
             || (from.device_files.enable && from.device_files.tls)
           ? context_of("https.ssl_options", from.https_tls, "https",
                        from.node.data_dir)
           : nullptr;
}

std::vector<ocsp_stapler::job>
ocsp_jobs_of(const config::settings& from,
             const std::vector<actors::listener_options>& listeners,
             const std::shared_ptr<const net::tls_context>& https) {
  std::vector<ocsp_stapler::job> all;
  const auto add = [&](const std::string& id, const config::ssl_options& x,
                       const std::shared_ptr<const net::tls_context>& tls) {
    if (const auto place = http_place::parse(x.ocsp_responder_url);
        place && tls)
      all.push_back({id, tls, *place, x.ocsp_refresh_interval, x.ocsp_timeout});
  };
  add("https", from.https_tls, https);
  config::for_each_kind(from.listeners, [&](auto kind, const auto& of_kind) {
    for (const auto& [name, x] : of_kind) {
      const auto id = config::listener_id(kind, name);
      const auto at = std::find_if(listeners.begin(), listeners.end(),
                                   [&](const auto& l) { return l.id() == id; });
      if (at != listeners.end())
        add(id, x.ssl, at->tls);
    }
  });
  return all;
}

std::vector<std::string>
taken_addresses(const std::vector<actors::listener_options>& listeners,
                const std::vector<actors::listener_options>& ours) {
  std::vector<std::string> taken;
  for (const auto& x : listeners) {
    if (x.kind == actors::listener_kind::local)
      continue;
    const auto at = net::endpoint::parse(x.bind);
    // The configuration took it as an address, so its zone is wrong.
    if (!at && x.bind.find('%') != std::string::npos)
      throw std::runtime_error(
        "listener " + x.id() + " cannot listen on " + x.bind
        + ": this machine has no network interface with the name after the %; "
          "ip link lists the interfaces");
    if (!at || at->port() == 0)
      continue; // the listener says what is wrong
    const bool mine = std::any_of(ours.begin(), ours.end(), [&](const auto& y) {
      const auto its = y.kind == actors::listener_kind::local
                         ? std::nullopt
                         : net::endpoint::parse(y.bind);
      return its && its->overlaps(*at);
    });
    if (mine)
      continue;
    if (const auto error = net::probe(*at))
      taken.push_back("listener " + x.id() + " cannot listen on "
                      + at->to_string() + ": " + error.message()
                      + "; choose another address with listeners."
                      + std::string{x.kind_name()} + '.' + x.name + ".bind");
  }
  return taken;
}

} // namespace troupe::server
