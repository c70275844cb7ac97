#pragma once
// A client's names and address, as far as rules about it may ask.

#include "auth/client_attributes.hpp"
#include "net/tcp.hpp"
#include "net/transport.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::auth {

/// The names in a TLS client's certificate, kept while its connection lives.
using certificate = net::peer_certificate;

/// Borrowed from a connection for the length of one call. Unknown values are
/// empty; `peer` and `tls` are never null where a client is meant.
struct identity {
  std::string_view client_id;
  std::optional<std::string_view> user_name;
  const net::endpoint* peer = nullptr; ///< behind a balancer: the client
  std::string_view listener;           ///< `ssl:default`
  const certificate* tls = nullptr;    ///< null: no certificate
  const client_attributes* attributes = nullptr; ///< null: none
  std::string_view zone{};                       ///< of the listener
  std::string_view mountpoint{}; ///< empty until the client is admitted
  /// A back end's answer from before this time does not deny the client.
  std::chrono::steady_clock::time_point connected_at{};
  std::uint16_t listener_port = 0; ///< as configured
  bool is_anonymous = true; ///< No authenticator has accepted the client.

  /// The user name for logs, traces and events. A client may send its JWT as
  /// the user name, and that is a secret.
  std::string_view shown_user_name() const noexcept {
    const auto name = user_name.value_or(std::string_view{});
    const bool is_token =
      name.starts_with("eyJ") && name.find('.') != name.rfind('.');
    return is_token ? "******" : name;
  }
};

/// The same, to be kept.
struct client_facts {
  std::string client_id;
  std::optional<std::string> user_name;
  net::endpoint peer;
  std::string listener;
  std::optional<certificate> tls;
  client_attributes attributes{};
  std::string zone{};
  std::string mountpoint{};
  std::chrono::steady_clock::time_point connected_at{};
  std::uint16_t listener_port = 0;
  bool is_anonymous = true;

  /// A copy of the values that `who` borrowed.
  static client_facts of(const identity& who) {
    client_facts x;
    x.client_id = who.client_id;
    if (who.user_name)
      x.user_name.emplace(*who.user_name);
    if (who.peer)
      x.peer = *who.peer;
    x.listener = who.listener;
    x.zone = who.zone;
    x.mountpoint = who.mountpoint;
    x.connected_at = who.connected_at;
    x.listener_port = who.listener_port;
    x.is_anonymous = who.is_anonymous;
    if (who.tls)
      x.tls = *who.tls;
    if (who.attributes)
      x.attributes = *who.attributes;
    return x;
  }

  /// Borrows from this.
  identity view() const noexcept {
    identity x;
    x.client_id = client_id;
    if (user_name)
      x.user_name = *user_name;
    x.peer = &peer;
    x.listener = listener;
    x.zone = zone;
    x.mountpoint = mountpoint;
    x.connected_at = connected_at;
    x.listener_port = listener_port;
    x.is_anonymous = is_anonymous;
    x.tls = tls ? &*tls : nullptr;
    x.attributes = &attributes;
    return x;
  }
};

} // namespace troupe::auth
