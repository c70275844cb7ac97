#pragma once
// The PUBLISH packets and Wills of clients on their way through the hooks.

#include "actors/devices/topic_access.hpp"
#include "actors/hooks/hooked_message.hpp"

namespace troupe::actors {

class client_reactor;
class connection;
class session;
struct client_account;

/// A packet that the ACL has allowed. Its connection holds it until
/// `connection::hook_answered`, and then handles it again.
class hooked_packet final : public hooked_message {
public:
  using hooked_message::hooked_message;

  /// Calls `session::on_publish` with the changes, or with the refusal.
  protocol::reason_code publish(session& publisher,
                                protocol::publish_packet packet) const;

  device_publication device; ///< as the ACL has decided
  std::string delay;         ///< `$delayed/SECONDS/`, or empty
};

enum class will_hook_need : std::uint8_t {
  none,
  when_due, ///< by `due_wills`
  /// A server is away. The client is refused, because its CONNACK might have to
  /// wait for its previous Will.
  impossible,
};
will_hook_need hook_need_of_will(client_reactor& on,
                                 const client_account& account,
                                 const protocol::message& will,
                                 device_publication device);

/// Call it only while `routing_reactor::hooks_want` messages.
/// @returns null if no server wants this one.
std::shared_ptr<hooked_packet>
hook_publish(const connection& client, const protocol::publish_packet& packet,
             device_publication device, bool has_followers);

/// Counts and traces a PUBLISH that its session never sees, since a hook
/// failed.
void note_hook_failure(connection& client,
                       const protocol::publish_packet& packet);

/// What a client is told after such a failure.
inline constexpr std::string_view hook_failure_text =
  "a hook server has failed; try again later";

} // namespace troupe::actors
