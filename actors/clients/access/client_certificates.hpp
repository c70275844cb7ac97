#pragma once
// What happens with a client's certificate after its handshake (ADR 58).

#include "actors/clients/client_view.hpp"
#include "net/certificate_facts.hpp"

#include <optional>
#include <string_view>

namespace troupe::actors {

class client_link;

/// The cause of a refusal or a disconnect.
inline constexpr const char* revocation_cause = "the certificate is revoked";

/// Asks the listener's current lists and those of the other nodes.
bool has_revoked_certificate(const client_view& client);

/// Adds a failed handshake to the timeline of the device that the certificate
/// names, if a trusted CA has signed it.
void note_refused_handshake(const client_view& client);

/// The certificate for the report of a device's presence.
std::optional<net::certificate_facts>
reportable_certificate(const client_view& client);

/// Whether renewals are on, and the topic or filter is one of theirs.
bool is_renewal_topic(const client_view& client, std::string_view topic);

/// Passes a signing request on. The answer reaches the client's session later.
void request_certificate(const client_link& client,
                         protocol::bytes_view payload);

} // namespace troupe::actors
