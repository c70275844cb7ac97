#pragma once
// Publishing the outputs of rules to another broker.

#include "rules/connectors/mqtt/mqtt_client.hpp"

namespace troupe::rules::connectors {

settings mqtt_action_parameters();
/// @throws bad_setting
std::unique_ptr<action> make_mqtt_action(const mqtt_options& options,
                                         const boost::json::object& parameters);

/// A Client with a clean session under an identifier of its own: what is not
/// acknowledged waits in the shards, not in a session.
/// @param options  outlive it.
std::unique_ptr<connection> open_mqtt_publisher(const mqtt_options& options);

} // namespace troupe::rules::connectors
