#pragma once
// Subscribing at another broker.

#include "rules/connectors/mqtt/mqtt_client.hpp"

namespace troupe::rules::connectors {

settings mqtt_source_parameters();

/// A Client whose session lasts, so that the other broker keeps what was not
/// taken here. Its identifier follows from `name` and the Topic Filter: any
/// node finds the session, and none has the subscription of an earlier filter.
/// @param options  outlive it.
/// @throws bad_setting
std::unique_ptr<source> make_mqtt_source(const mqtt_options& options,
                                         const boost::json::object& parameters,
                                         std::string_view name);

} // namespace troupe::rules::connectors
