#pragma once
// Gives a dead letter back to the one session that has not received it.

#include "base/result.hpp"
#include "protocol/message.hpp"

#include <string>

namespace troupe::actors {

class node;

/// Queues the message for a client of this node, and has the session's shard
/// store it. It blocks, so reactors must not call it.
/// @returns `not_found` if the client is not connected to this node, and
///          `conflict` if its session cannot take the message.
base::result<void> replay_to_session(node& of, const std::string& client_id,
                                     const protocol::message_ptr& message);

} // namespace troupe::actors
