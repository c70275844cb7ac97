// In the place of http/confluent.cpp, for a build without libcurl.

#include "rules/connectors/confluent.hpp"

namespace troupe::rules::connectors {

constexpr auto absent = "external registries need a build with TROUPE_CURL=ON";

settings confluent_settings() { throw bad_setting{absent}; }

std::unique_ptr<registry_client>
make_confluent_client(const boost::json::object&) {
  throw bad_setting{absent};
}

} // namespace troupe::rules::connectors
