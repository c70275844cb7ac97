#pragma once
// Visits the identities of the clients that are connected to this node.

#include <chrono>
#include <functional>

namespace troupe::actors {

struct client_view;
struct shared_state;

/// Calls `visit` with each client, on the client's reactor and
/// in small steps. It blocks, so it is not for reactors.
/// @returns false if it stopped after `timeout`.
bool visit_identities(shared_state& node, std::chrono::milliseconds timeout,
                      const std::function<void(const client_view&)>& visit);

} // namespace troupe::actors
