#pragma once
// Waits until the link has delivered what it had, in both directions.

#include "server/move/link_options.hpp"

namespace troupe::rules::sinks {
class rule_service;
} // namespace troupe::rules::sinks

namespace troupe::server {

enum class link_direction : std::uint8_t { both, outbound, inbound };

/// Works on any node, and keeps a connection to the other broker. One thread at
/// a time, which must be neither a reactor nor the control thread.
class link_barrier {
public:
  link_barrier(std::shared_ptr<const link_options> link,
               rules::sinks::rule_service& service)
    : link_{std::move(link)},
      rules_{service} {}

  /// Succeeds when this holds for the linked messages of QoS 1 and 2:
  /// - `outbound`: The other broker has acknowledged those that any shard had
  ///   committed before the call, or they have expired or become dead letters.
  /// - `inbound`: Those that the link's session at the other broker had before
  ///   the call are committed here.
  /// It waits through failures of the link, and is `unavailable` after
  /// `timeout`.
  base::result<void> wait(std::chrono::milliseconds timeout,
                          const std::stop_token& stop,
                          link_direction way = link_direction::both);

private:
  base::result<void> await_action(const net::drivers::patience& limit);
  base::result<void> await_source(const net::drivers::patience& limit);
  /// Sends one probe. @throws failure  unless it is answered.
  void probe(const std::string& token, const net::drivers::patience& limit);

  std::shared_ptr<const link_options> link_;
  rules::sinks::rule_service& rules_;
  std::optional<rules::connectors::mqtt_client> client_;
  std::string response_topic_;
};

} // namespace troupe::server
