#pragma once
// What a gap in a shard's feed means for the connections of this node.

#include "actors/routing/messages.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::actors {

class client_reactor;

enum class gap_kind : std::uint8_t {
  copies,  ///< of unlogged messages
  entries, ///< with their messages and answers
  /// Entries, and the leader cannot tell which clients they concern.
  unknown,
};

/// A connection whose Client Identifier belongs to the shard of a gap.
struct visited_client {
  client_ref who;
  std::string client_id;
  bool has_grant = false; ///< with an epoch
};

/// Has each reactor, after all that `home` has routed to it, close the
/// connections that cannot go on, and let durable sessions read again.
/// @param done  is called on `home` when all have. It gets the clients only for
///              `gap_kind::entries`.
void visit_after_gap(client_reactor& home, std::uint16_t shard, gap_kind kind,
                     std::function<void(std::vector<visited_client>)> done);

/// Closes the connection if the device registry has revoked its login.
/// @param postpone  is called on `home` if the registry is unavailable and the
///                  connection is still open.
void check_device_after_gap(client_reactor& home, client_ref who,
                            const std::string& client_id,
                            const std::function<void()>& postpone);

/// Runs `task` on `on`. A `post` alone could overtake the batches from `home`,
/// so the task waits for an event that takes their path.
void run_after_deliveries(client_reactor& home, client_reactor& on,
                          const std::function<void()>& task);

} // namespace troupe::actors
