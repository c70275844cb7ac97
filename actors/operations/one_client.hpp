#pragma once
// What is to be done with one connected client, where it is.

#include "shard/client_ref.hpp"

#include <functional>
#include <string>

namespace troupe::actors {

class connection;
class node;
class session;
struct shared_state;

/// Where a client is connected to this node. Not on a reactor.
/// @returns false, as a truth value: it is not.
shard::client_ref find_client(shared_state& of, const std::string& client_id);

/// Calls `f` on the reactor of the client, and waits for it. Not on a reactor.
/// @param tenant  if not empty, a client counts only if it is this tenant's.
/// @returns false: it is not connected to this node.
bool with_client(node& of, const std::string& client_id,
                 const std::string& tenant,
                 const std::function<void(connection&, session&)>& f);

} // namespace troupe::actors
