#pragma once
// The client of a schema registry with Confluent's REST API.

#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {

/// One thread at a time. `rejected`: asking this again would not help.
class registry_client {
public:
  virtual ~registry_client() = default;

  /// Gets the Avro schema of that id.
  virtual outcome fetch(std::int32_t id, std::string& source,
                        const std::stop_token& stop) = 0;
  /// Registers an Avro schema, or finds it registered.
  virtual outcome enter(std::string_view subject, std::string_view source,
                        std::int32_t& id, const std::stop_token& stop) = 0;
};

/// @throws bad_setting  built without libcurl.
settings confluent_settings();
/// Does not connect yet.
/// @throws bad_setting
std::unique_ptr<registry_client>
make_confluent_client(const boost::json::object& checked);

} // namespace troupe::rules::connectors
