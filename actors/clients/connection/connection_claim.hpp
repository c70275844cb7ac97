#pragma once
// What others are told about the claim of a connected client (ADR 28).

#include "actors/clients/client_view.hpp"

namespace troupe::actors {

/// Sends a `claim_note` about an early claim to its shard.
void note_claim(const client_view& client, bool is_confirmed);

/// Disconnects an ordinary client whose name was registered during its login.
/// Once its claim is committed, the shard does that for later registrations.
void check_still_unregistered(const client_view& client);

} // namespace troupe::actors
