#include "rules/connectors/connector_types.hpp"

#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {

// Each is defined in the folder of its system.
connector_type http_type();
connector_type influxdb_type();
connector_type iotdb_type();
connector_type kafka_consumer_type();
connector_type kafka_producer_type();
connector_type mqtt_type();
connector_type mysql_type();
connector_type pgsql_type();
connector_type rabbitmq_type();
connector_type redis_type();
connector_type rocketmq_type();
connector_type s3_type();
connector_type tdengine_type();
connector_type timescale_type();

namespace {

constexpr std::pair<std::string_view, std::string_view> build_options[] = {
  {"http", "CURL"},
  {"influxdb", "CURL"},
  {"tdengine", "CURL"},
  {"iotdb", "CURL"},
  {"s3", "CURL"},
  {"kafka_consumer", "KAFKA"},
  {"kafka_producer", "KAFKA"},
  {"pgsql", "POSTGRESQL"},
  {"mysql", "MYSQL"},
  {"redis", "REDIS"},
  {"rabbitmq", "RABBITMQ"},
  {"timescale", "POSTGRESQL"},
};

std::vector<connector_type> built_types() {
  std::vector<connector_type> all{mqtt_type()};
#ifdef TROUPE_WITH_CURL
  all.insert(all.end(), {http_type(), influxdb_type(), tdengine_type(),
                         iotdb_type(), s3_type()});
#endif
#ifdef TROUPE_WITH_KAFKA
  all.insert(all.end(), {kafka_producer_type(), kafka_consumer_type()});
#endif
#ifdef TROUPE_WITH_POSTGRESQL
  all.insert(all.end(), {pgsql_type(), timescale_type()});
#endif
#ifdef TROUPE_WITH_MYSQL
  all.push_back(mysql_type());
#endif
#ifdef TROUPE_WITH_REDIS
  all.push_back(redis_type());
#endif
#ifdef TROUPE_WITH_RABBITMQ
  all.push_back(rabbitmq_type());
#endif
  all.push_back(rocketmq_type());
  return all;
}

} // namespace

std::span<const connector_type> connector_types() {
  static const auto all = built_types();
  return all;
}

const connector_type& connector_type_of(std::string_view name) {
  std::string names;
  for (const auto& type : connector_types()) {
    if (type.name == name)
      return type;
    names += (names.empty() ? "" : ", ") + std::string{type.name};
  }
  for (const auto& [type, option] : build_options)
    if (type == name)
      throw bad_setting{"type: this program was built without " + cited(name)
                        + "; build it with -DTROUPE_" + std::string{option}
                        + "=ON"};
  throw bad_setting{"type: " + cited(name) + " is none of " + names};
}

} // namespace troupe::rules::connectors
