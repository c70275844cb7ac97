#pragma once
// Visits the identities of the clients that are connected to this node.

#include <chrono>
#include <functional>
#include <string_view>

namespace troupe::auth {
struct identity;
} // namespace troupe::auth

namespace troupe::actors {

struct shared_state;

/// Calls `visit` with each client and its tenant, on the client's reactor and
/// in small steps. It blocks, so it is not for reactors.
/// @returns false if it stopped after `timeout`.
bool visit_identities(
  shared_state& node, std::chrono::milliseconds timeout,
  const std::function<void(const auth::identity&, std::string_view)>& visit);

} // namespace troupe::actors
