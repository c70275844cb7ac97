#pragma once
// Gives the messages of clients their origin, and validates them with it.

#include "actors/routing/origins.hpp"
#include "actors/rules/validations.hpp"
#include "protocol/control_packet.hpp"

namespace troupe::actors {

class client_link;
class client_reactor;

/// Of what a client publishes now. On its reactor.
/// @param device_tenant  The client's tenant, if the topic is that of a device
///                       and so lacks the tenant's prefix.
std::string origin_of(client_reactor& on, const client_link& who, bool dup,
                      std::string_view device_tenant = {});
/// The Will of a client that logs in: a rule may be there when it is published.
protocol::message_ptr with_origin(client_reactor& on,
                                  const protocol::message& will,
                                  const client_link& who,
                                  std::string_view tenant);

// The next three are for the thread of `on`, and only if
// `client_reactor::validates` the topic. A topic has its mountpoint, and no
// `$delayed/SECONDS/`.

/// @param origin  that of the message if it has one; otherwise empty.
std::optional<validation_refusal>
validate_publish(client_reactor& on, const client_link& who,
                 const protocol::publish_packet& packet, std::string_view topic,
                 std::string_view origin = {});
std::optional<validation_refusal> validate_will(client_reactor& on,
                                                const client_link& who,
                                                const protocol::message& will,
                                                std::string_view topic);
/// For a message of the HTTP API, of `troupe ctl`, of a source or of a rule.
std::optional<validation_refusal>
validate_outside(client_reactor& on, const protocol::message& message);

} // namespace troupe::actors
