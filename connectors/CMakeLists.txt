troupe_library(connectors SOURCES
  connector_types.cpp
  endpoint.cpp
  failure.cpp
  mqtt/mqtt.cpp
  mqtt/mqtt_client.cpp
  mqtt/mqtt_publisher.cpp
  mqtt/mqtt_source.cpp
  record.cpp
  rendering.cpp
  settings.cpp
  settings_check.cpp
  stream.cpp
  tls.cpp
  waiting.cpp
  DEPENDS troupe::sql troupe::auth) # Boost.JSON is compiled in auth

find_package(PkgConfig REQUIRED)

# troupe_connector(<NAME> <pkg-config module> <Debian package> a.cpp ...)
#   Sources that need a library, and the option TROUPE_<NAME> to do without.
function(troupe_connector name module package)
  option(TROUPE_${name} "Build the connectors that need ${module}" ON)
  if(NOT TROUPE_${name})
    return()
  endif()
  pkg_check_modules(${name} QUIET IMPORTED_TARGET GLOBAL ${module})
  if(NOT ${name}_FOUND)
    message(FATAL_ERROR "TROUPE_${name} needs ${package}; or set it to OFF")
  endif()
  target_sources(troupe_connectors PRIVATE ${ARGN})
  target_link_libraries(troupe_connectors PRIVATE ${${name}_LINK_LIBRARIES})
  list(REMOVE_ITEM ${name}_INCLUDE_DIRS ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})
  list(TRANSFORM ${name}_INCLUDE_DIRS PREPEND -isystem OUTPUT_VARIABLE includes)
  set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS ${includes})
  set_property(SOURCE connector_types.cpp APPEND PROPERTY COMPILE_DEFINITIONS
    TROUPE_WITH_${name})
endfunction()

# Web services and Kafka.
troupe_connector(CURL libcurl libcurl4-openssl-dev
  http/body_template.cpp
  http/confluent.cpp
  http/http_client.cpp
  http/http_connector.cpp
  http/url.cpp
  http/webhook.cpp
  time_series/influxdb.cpp
  time_series/insert_template.cpp
  time_series/iotdb.cpp
  time_series/line_template.cpp
  time_series/rest_dialect.cpp
  time_series/tdengine.cpp)
if(NOT TROUPE_CURL)
  target_sources(troupe_connectors PRIVATE confluent_absent.cpp)
endif()
troupe_connector(KAFKA rdkafka librdkafka-dev
  kafka/kafka.cpp
  kafka/kafka_action.cpp
  kafka/producer.cpp)

# Databases and queues.
target_sources(troupe_connectors PRIVATE
  database/cursors.cpp
  database/database.cpp
  database/error_codes.cpp
  database/sql_action.cpp
  database/sql_tokens.cpp
  redis/redis_action.cpp)
troupe_connector(POSTGRESQL libpq libpq-dev
  pgsql/pgsql.cpp pgsql/pgsql_client.cpp)
troupe_connector(MYSQL libmariadb libmariadb-dev
  mysql/mysql.cpp mysql/mysql_client.cpp)
troupe_connector(REDIS hiredis libhiredis-dev
  redis/redis.cpp redis/redis_client.cpp)
troupe_connector(RABBITMQ librabbitmq librabbitmq-dev
  rabbitmq/amqp_channel.cpp rabbitmq/rabbitmq.cpp)
