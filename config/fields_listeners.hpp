#pragma once

#include "config/field.hpp"
#include "config/sections.hpp"

/// @file
/// The settings of listeners.
namespace troupe::config {

template <listener_kind K>
inline constexpr std::string_view about<listener<K>> =
  K == listener_kind::tcp
    ? "MQTT over TCP, without encryption. The name of a listener consists of "
      "lower-case letters, digits, - and _. The TCP listener `default` exists "
      "unless it has `enable = false`. Listeners of the other kinds exist only "
      "when they are configured."
  : K == listener_kind::ssl ? "MQTT over TLS."
  : K == listener_kind::ws  ? "MQTT over WebSocket, without encryption."
  : K == listener_kind::wss
    ? "MQTT over WebSocket over TLS."
    : "MQTT over a Unix socket, for programs on the same machine.";

template <listener_kind K>
inline const auto fields<listener<K>> = field_list{
  field{&listener<K>::enable, "enable", reload::hot,
        "Whether the listener is opened. Closing it ends its connections."},
  field{
    &listener<K>::bind, "bind", reload::hot,
    K == listener_kind::local
      ? "Path of the socket. A relative path starts in node.data_dir."
      : "Address and port to listen on. Without a host the listener uses all "
        "IPv4 addresses, and with port 0 it takes a free port and logs it. An "
        "address that other machines can reach requires authentication or "
        "allow_anonymous = true. A change keeps existing connections."},
  field{&listener<K>::max_connections,
        "max_connections",
        {1, 1'000'000'000, "connections"},
        reload::hot,
        "Maximum number of concurrent connections. Further connections are "
        "closed immediately."},
  field{&listener<K>::max_conn_rate, "max_conn_rate", reload::hot,
        "Rate limit for new connections. Further connections wait in the "
        "listen backlog."},
  field{&listener<K>::max_conn_burst,
        "max_conn_burst",
        {0, 1'000'000'000, "connections"},
        reload::hot,
        "Number of connections that may exceed max_conn_rate after an idle "
        "period."},
  field{&listener<K>::messages_rate, "messages_rate", reload::hot,
        "Rate limit for the PUBLISH packets of one client. At the limit the "
        "broker pauses reading from the client."},
  field{
    &listener<K>::messages_burst,
    "messages_burst",
    {0, 1'000'000'000, "packets"},
    reload::hot,
    "Number of packets that may exceed messages_rate after an idle period."},
  field{&listener<K>::bytes_rate, "bytes_rate", reload::hot,
        "Rate limit for the bytes that one client sends. At the limit the "
        "broker pauses reading from the client."},
  field{&listener<K>::bytes_burst,
        "bytes_burst",
        {byte_size{0}, 65'536_MB},
        reload::hot,
        "Number of bytes that may exceed bytes_rate after an idle period."},
  field{&listener<K>::max_packet_size,
        "max_packet_size",
        {1_KB, 256_MB},
        reload::hot,
        "Overrides mqtt.max_packet_size for this listener.",
        "inherit"},
  field{&listener<K>::max_inflight,
        "max_inflight",
        {1, 65'535, "messages"},
        reload::hot,
        "Overrides mqtt.max_inflight for this listener. Applies to new "
        "connections.",
        "inherit"},
  field{&listener<K>::receive_maximum,
        "receive_maximum",
        {1, 65'535, "messages"},
        reload::hot,
        "Overrides mqtt.receive_maximum for this listener. Applies to new "
        "connections.",
        "inherit"},
  field{&listener<K>::max_qos_allowed,
        "max_qos_allowed",
        {0, 2},
        reload::hot,
        "Overrides mqtt.max_qos_allowed for this listener.",
        "inherit"},
  field{&listener<K>::retain_available, "retain_available", reload::hot,
        "Overrides mqtt.retain_available for this listener.", "inherit"},
  field{&listener<K>::wildcard_subscription, "wildcard_subscription",
        reload::hot, "Overrides mqtt.wildcard_subscription for this listener.",
        "inherit"},
  field{&listener<K>::shared_subscription, "shared_subscription", reload::hot,
        "Overrides mqtt.shared_subscription for this listener.", "inherit"},
  field{&listener<K>::max_subscriptions,
        "max_subscriptions",
        {1, 1'000'000'000, "subscriptions"},
        reload::hot,
        "Overrides mqtt.max_subscriptions for this listener.",
        "inherit"},
  field{&listener<K>::server_keepalive,
        "server_keepalive",
        {1, 65'535, "seconds"},
        reload::hot,
        "Overrides mqtt.server_keepalive for this listener. Applies to new "
        "connections.",
        "inherit"},
  field{&listener<K>::session_expiry_interval,
        "session_expiry_interval",
        {0s, 4'294'967'294s},
        reload::hot,
        "Overrides mqtt.session_expiry_interval for this listener. Applies to "
        "new connections.",
        "inherit"},
  field{&listener<K>::message_expiry_interval,
        "message_expiry_interval",
        {1s, 4'294'967'295s},
        reload::hot,
        "Overrides mqtt.message_expiry_interval for this listener.",
        "inherit"},
  field{&listener<K>::versions, "versions", reload::hot,
        "The accepted MQTT versions, out of 3.1, 3.1.1 and 5.0. Other versions "
        "are refused with 0x84 (Unsupported Protocol Version)."},
  field{
    &listener<K>::mountpoint,
    "mountpoint",
    {0, 1'024, "bytes"},
    reload::hot,
    "Prefix that is added to every topic and filter of the listener's clients, "
    "and removed from messages to them. ${clientid} and ${username} are "
    "replaced by the client's own values. Applies to new connections."},
  field{&listener<K>::zone,
        "zone",
        {1, 64, "bytes"},
        reload::hot,
        "The value of ${zone} in requests to back ends, ACL rules and the "
        "mountpoint. Unlike in EMQX, it selects no settings."},
  field{&listener<K>::tenant,
        "namespace",
        {0, 64, "bytes"},
        reload::hot,
        "The tenant of all clients of this listener. They are refused while it "
        "does not exist, and so are users of other tenants. `@head-office` "
        "grants head-office status. Applies to new connections."},
  field{
    &listener<K>::enable_authn, "enable_authn", reload::hot,
    "Whether clients must authenticate. Otherwise every client is accepted."},
  field{&listener<K>::enable_authz, "enable_authz", reload::hot,
        "Whether ACL rules apply to the listener's clients."},
  field{
    &listener<K>::strict_topics, "strict_topics", reload::hot,
    "Whether a PUBLISH or a Will is refused if its topic has a control "
    "character or a Unicode non-character, for which some subscribers close "
    "their connection. MQTT 3 has no refusal, so its publishers at QoS 1 "
    "and 2 are disconnected."},
  field{&listener<K>::lenient, "lenient", reload::hot,
        "Whether clients may deviate from MQTT as they may in EMQX without "
        "strict_mode, for example with the Packet Identifier 0. Each deviation "
        "is counted, and none grants a right. Applies to new connections."},
  field{&listener<K>::proxy_protocol, "proxy_protocol", reload::hot,
        "Whether each connection starts with a PROXY protocol header (version "
        "1 or 2) from a load balancer. Connections without a header are "
        "closed. Only the load balancer must be able to reach the address, "
        "because the header is trusted."},
  field{&listener<K>::proxy_protocol_timeout,
        "proxy_protocol_timeout",
        {100ms, 1h},
        reload::hot,
        "How long the broker waits for the PROXY protocol header."},
  field{
    &listener<K>::backlog,
    "tcp_options.backlog",
    {1, 65'535, "connections"},
    reload::hot,
    "Length of the kernel's queue of connections that are not yet accepted."},
  field{&listener<K>::nodelay, "tcp_options.nodelay", reload::hot,
        "Whether small packets are sent immediately (TCP_NODELAY). Applies to "
        "new connections."},
  field{&listener<K>::keepalive,
        "tcp_options.keepalive",
        {0, 64, "bytes"},
        reload::hot,
        "TCP keepalive, which finds dead clients that have no Keep Alive. With "
        "240,30,5, a client is probed after 240 idle seconds and then every 30 "
        "seconds, and 5 unanswered probes close its connection. A client "
        "that has unacknowledged output gets the same 390 seconds. Applies to "
        "new connections."},
  field{&listener<K>::send_timeout,
        "tcp_options.send_timeout",
        {100ms, 1h},
        reload::hot,
        "A connection is closed if its client's TCP acknowledges none of the "
        "pending output for this long."},
  field{&listener<K>::high_watermark,
        "tcp_options.high_watermark",
        {4_KB, 1'024_MB},
        reload::hot,
        "Maximum pending output of a connection. Further messages stay in the "
        "session's queue."}};

template <>
inline constexpr std::string_view about<ssl_options> =
  "TLS certificates, keys and options. The files are PEM, and relative paths "
  "start in the broker's working directory. A reload reads all files again and "
  "keeps existing connections.";

template <>
inline const auto fields<ssl_options> = field_list{
  field{&ssl_options::certfile,
        "certfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "File with the server's certificate, followed by the certificates of "
        "its issuers."},
  field{&ssl_options::keyfile,
        "keyfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "The private key of certfile."},
  secret(field{
    &ssl_options::password,
    "password",
    {0, 1'024, "bytes"},
    reload::hot,
    "Password of the private key, if it is encrypted. It is never shown."}),
  field{&ssl_options::sni_dir,
        "sni_dir",
        {0, 4'096, "bytes"},
        reload::hot,
        "Directory of additional certificates. Each .pem file has a chain and "
        "its key, and is used when a client asks for one of its DNS names "
        "(Server Name Indication)."},
  field{&ssl_options::cacertfile,
        "cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "File with the certificate authorities (CAs) that sign client "
        "certificates."},
  field{&ssl_options::crlfile,
        "crlfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "File with certificate revocation lists (CRLs). If it or crl.urls is "
        "set, every issuer in a client's chain needs a list."},
  field{&ssl_options::crl_urls, "crl.urls", reload::hot,
        "URLs of revocation lists in PEM or DER form. Their CAs must be in "
        "cacertfile."},
  field{&ssl_options::crl_cacertfile,
        "crl.cacertfile",
        {0, 4'096, "bytes"},
        reload::hot,
        "The CAs to trust for https:// URLs, instead of the system's."},
  field{&ssl_options::crl_refresh_interval,
        "crl.refresh_interval",
        {1s, 168h},
        reload::hot,
        "How often the lists are downloaded."},
  field{&ssl_options::verify, "verify", reload::hot,
        "With verify_peer, clients are asked for a certificate, and a "
        "certificate that they present must be valid."},
  field{
    &ssl_options::fail_if_no_peer_cert, "fail_if_no_peer_cert", reload::hot,
    "Whether clients without a certificate are refused. Requires verify_peer, "
    "or a load balancer that names certificates in PROXY headers."},
  field{&ssl_options::depth,
        "depth",
        {0, 100, "issuers"},
        reload::hot,
        "Maximum number of intermediate certificates between a client's "
        "certificate and a CA."},
  field{&ssl_options::min_version, "min_version", reload::hot,
        "The oldest TLS version that is accepted."},
  field{&ssl_options::max_version, "max_version", reload::hot,
        "The newest TLS version that is accepted."},
  field{&ssl_options::ciphers,
        "ciphers",
        {0, 4'096, "bytes"},
        reload::hot,
        "TLS 1.2 ciphers, in the format of openssl-ciphers(1). OpenSSL's "
        "default applies if this is empty."},
  field{&ssl_options::ciphersuites,
        "ciphersuites",
        {0, 4'096, "bytes"},
        reload::hot,
        "TLS 1.3 cipher suites, separated by colons. OpenSSL's default applies "
        "if this is empty."},
  field{&ssl_options::groups,
        "groups",
        {0, 4'096, "bytes"},
        reload::hot,
        "Key exchange groups, such as X25519:P-256. OpenSSL's default applies "
        "if this is empty."},
  field{&ssl_options::national, "national", reload::hot,
        "Whether only TLS 1.3 with SM2, SM3 and SM4 (RFC 8998) is accepted. It "
        "needs SM2 certificates and the package troupe-sm."},
  field{&ssl_options::honor_cipher_order, "honor_cipher_order", reload::hot,
        "Whether the broker's order of ciphers decides, not the client's."},
  field{
    &ssl_options::psk_file,
    "psk_file",
    {0, 4'096, "bytes"},
    reload::hot,
    "File of pre-shared keys, with one identity:key per line and the key in "
    "hex. Clients without a pre-shared key use the server's certificate."},
  field{&ssl_options::session_tickets, "session_tickets", reload::hot,
        "Whether clients may resume a TLS session, which avoids the "
        "certificate exchange. Tickets become invalid when cacertfile, crlfile "
        "or psk_file changes."},
  field{&ssl_options::ticket_lifetime,
        "ticket_lifetime",
        {1min, 168h},
        reload::hot,
        "How long a TLS session can be resumed."},
  field{&ssl_options::handshake_timeout,
        "handshake_timeout",
        {100ms, 1h},
        reload::hot,
        "How long a client may take for its handshakes."},
  field{&ssl_options::peer_cert_as_username, "peer_cert_as_username",
        reload::hot,
        "Which part of a client's certificate is its user name: the common "
        "name, the whole subject, or the SHA-256 of the certificate. A PROXY "
        "header has only the common name. `dn_emqx` and `dn_mosquitto` spell "
        "the subject as those brokers do."},
  field{&ssl_options::peer_cert_as_clientid, "peer_cert_as_clientid",
        reload::hot,
        "Which part of a client's certificate is its client identifier. The "
        "choices are those of peer_cert_as_username."},
  field{&ssl_options::ocsp_file,
        "ocsp.file",
        {0, 4'096, "bytes"},
        reload::hot,
        "An OCSP response (DER) that is stapled to the certificate."},
  field{&ssl_options::ocsp_responder_url,
        "ocsp.responder_url",
        {0, 4'096, "bytes"},
        reload::hot,
        "The http:// URL from which the OCSP response is fetched. The issuer's "
        "certificate must be the second one in certfile."},
  field{&ssl_options::ocsp_refresh_interval,
        "ocsp.refresh_interval",
        {1s, 168h},
        reload::hot,
        "How often the OCSP response is fetched."},
  field{&ssl_options::ocsp_timeout,
        "ocsp.refresh_http_timeout",
        {100ms, 10min},
        reload::hot,
        "How long the OCSP responder may take to answer."}};

template <>
inline constexpr std::string_view about<websocket> =
  "The HTTP side of a WebSocket listener.";

template <>
inline const auto fields<websocket> = field_list{
  field{&websocket::path,
        "mqtt_path",
        {1, 1'024, "bytes"},
        reload::hot,
        "The URL path of the WebSocket endpoint, or `*` for any. Other paths "
        "get status 404."},
  field{&websocket::subprotocols, "supported_subprotocols", reload::hot,
        "The supported subprotocols. The first one that the client offers and "
        "this list contains is chosen."},
  field{&websocket::fail_if_no_subprotocol, "fail_if_no_subprotocol",
        reload::hot,
        "Whether clients that offer no supported subprotocol are refused "
        "[MQTT-6.0.0-3]."},
  field{&websocket::allow_origins, "check_origins", reload::hot,
        "The origins whose pages may connect, such as https://app.example. All "
        "origins are allowed if the list is empty."},
  field{&websocket::allow_origin_absence, "allow_origin_absence", reload::hot,
        "Whether clients without an Origin header are accepted although "
        "check_origins is set. Browsers always send that header."},
  field{&websocket::trusted_proxies, "trusted_proxies", reload::hot,
        "Addresses or networks, such as 10.0.0.0/8, of the HTTP proxies in "
        "front of the listener. Their clients get the address from "
        "proxy_address_header. Applies to new connections."},
  field{&websocket::refuse_other_proxies, "refuse_other_proxies", reload::hot,
        "Whether a request with proxy_address_header gets status 403 unless it "
        "comes from a trusted proxy. Otherwise the header is ignored, and the "
        "client has the rights of its proxy's address."},
  field{&websocket::proxy_address_header,
        "proxy_address_header",
        {1, 128, "bytes"},
        reload::hot,
        "The header in which trusted proxies name the client's address. The "
        "last address that is not a trusted proxy counts."},
  field{&websocket::proxy_port_header,
        "proxy_port_header",
        {0, 128, "bytes"},
        reload::hot,
        "The header in which trusted proxies name the client's port, such as "
        "x-forwarded-port. Without it, the client has the proxy's port."},
  field{
    &websocket::idle_timeout,
    "idle_timeout",
    {1s, 8'760h},
    reload::hot,
    "A client without a Keep Alive is disconnected if it sends nothing, "
    "not even a WebSocket ping, for this long. Applies to new connections."},
  field{&websocket::compress, "compress", reload::hot,
        "Whether messages are compressed if the client asks for it "
        "(permessage-deflate). Compression costs CPU time and memory."},
  field{&websocket::mqtt_piggyback, "mqtt_piggyback", reload::hot,
        "Whether one WebSocket frame to a client may hold several MQTT "
        "packets. Some clients, such as Paho C, need single. Frames from "
        "clients may be split in any way. Applies to new connections."}};

template <>
inline constexpr std::string_view about<unix_options> =
  "The file of a Unix socket.";

template <>
inline const auto fields<unix_options> =
  field_list{field{&unix_options::mode,
                   "mode",
                   {3, 4, "digits"},
                   reload::hot,
                   "The permissions of the socket file, in octal. They decide "
                   "which users may connect."}};

} // namespace troupe::config
