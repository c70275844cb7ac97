#pragma once
// The facts about a client that access decisions, logs and traces depend on.

#include "actors/clients/connection/client_stream.hpp"
#include "actors/clients/login/login.hpp"

#include <string_view>

namespace troupe::actors {

/// A client as it is now, during its login or later. Borrowed for one call.
struct client_view {
  client_reactor& on;
  const listener_state& listener;
  const client_account& account;
  const client_stream& stream;
  const net::endpoint& peer;
  std::string_view client_id; ///< empty before CONNECT
  client_ref self;
  bool asks_rules; ///< There are ACL rules for this client.
  std::chrono::steady_clock::time_point connected_at{};
  bool exempts_superuser = true; ///< from the ACL

  /// Whether it is a program or a page of this machine.
  bool is_local() const noexcept {
    return listener.is_local() && !stream.has_foreign_origin();
  }
  auth::identity identity() const {
    auth::identity who;
    who.client_id = client_id;
    if (account.user_name)
      who.user_name = *account.user_name;
    who.attributes = &account.attributes;
    who.peer = &peer;
    who.listener = listener.id();
    who.zone = listener.options().zone;
    who.mountpoint = account.mount.prefix();
    who.tls = stream.certificate();
    who.connected_at = connected_at;
    who.listener_port = listener.port();
    who.is_anonymous = !account.by && !account.exchange;
    return who;
  }
  void log(log_level level, std::string_view cause, std::string_view text,
           std::string_view topic = {}) const;
};

/// Writes a log line that names the client.
void log_client(client_reactor& on, const auth::identity& who, log_level level,
                std::string_view cause, std::string_view text,
                std::string_view topic = {}, const log_verdict& verdict = {});

} // namespace troupe::actors
