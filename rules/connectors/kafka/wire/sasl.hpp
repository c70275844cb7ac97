#pragma once
// Logs in to a Kafka broker with PLAIN, SCRAM or GSSAPI.

#include "rules/connectors/kafka/wire/channel.hpp"

namespace troupe::rules::connectors::kafka {

/// Does nothing if the options have no credentials. It respects their gate.
/// @param host  names the broker's Kerberos principal.
/// @throws failure
void log_in(channel& broker, const std::string& host,
            const kafka_client_options& options, const patience& limit);

} // namespace troupe::rules::connectors::kafka
