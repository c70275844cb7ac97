# Boost.JSON is compiled in auth.
troupe_library(connectors DEPENDS troupe::sql troupe::auth)
troupe_batch(troupe_connectors connector_types.cpp database/cursors.cpp endpoint.cpp
  mqtt/mqtt_client.cpp record.cpp rendering.cpp settings.cpp settings_check.cpp
  mqtt/mqtt_source.cpp stream.cpp waiting.cpp)
troupe_batch(troupe_connectors database/cursor_history.cpp database/database.cpp
  database/sql_action.cpp database/sql_tokens.cpp failure.cpp tls.cpp)
troupe_batch(troupe_connectors database/error_codes.cpp redis/redis_action.cpp)
troupe_batch(troupe_connectors mqtt/mqtt.cpp mqtt/mqtt_publisher.cpp
  mqtt/lenient_publish.cpp source_mark.cpp)

find_package(PkgConfig REQUIRED)

# connector_library(<NAME> <pkg-config module> <Debian package>)
#   Links the client library of the part TROUPE_<NAME>.
function(connector_library name module package)
  pkg_check_modules(${name} QUIET IMPORTED_TARGET GLOBAL ${module})
  troupe_require(${name} ${name}_FOUND ${package})
  target_link_libraries(troupe_connectors PRIVATE ${${name}_LINK_LIBRARIES})
  target_include_directories(troupe_connectors SYSTEM PRIVATE ${${name}_INCLUDE_DIRS})
  target_compile_definitions(troupe_connectors PRIVATE TROUPE_WITH_${name})
endfunction()

if(TROUPE_CURL)
  connector_library(CURL libcurl libcurl4-openssl-dev)
  target_link_libraries(troupe_connectors PRIVATE Boost::url)
  troupe_batch(troupe_connectors http/body_template.cpp http/confluent.cpp
    http/http_client.cpp http/http_connector.cpp http/url.cpp http/webhook.cpp
    time_series/insert_template.cpp time_series/rest_dialect.cpp)
  troupe_batch(troupe_connectors time_series/influxdb.cpp time_series/line_template.cpp)
  troupe_batch(troupe_connectors time_series/iotdb.cpp)
  troupe_batch(troupe_connectors time_series/tdengine.cpp)
else()
  target_sources(troupe_connectors PRIVATE confluent_absent.cpp)
endif()
if(TROUPE_KAFKA)
  # The first one on CMAKE_PREFIX_PATH, in /usr/local or in the system.
  connector_library(KAFKA rdkafka librdkafka-dev)
  if(KAFKA_VERSION VERSION_LESS 2.6.1)
    message(STATUS "librdkafka ${KAFKA_VERSION} cannot log in to Kafka 4 with SCRAM. To "
      "use 2.6.1 or later, add its prefix to CMAKE_PREFIX_PATH in a new build folder.")
  endif()
  troupe_batch(troupe_connectors kafka/kafka.cpp kafka/kafka_action.cpp
    kafka/producer.cpp)
endif()
if(TROUPE_POSTGRESQL)
  connector_library(POSTGRESQL libpq libpq-dev)
  troupe_batch(troupe_connectors pgsql/pgsql.cpp pgsql/pgsql_client.cpp)
endif()
if(TROUPE_MYSQL)
  connector_library(MYSQL libmariadb libmariadb-dev)
  troupe_batch(troupe_connectors mysql/mysql.cpp mysql/mysql_client.cpp)
endif()
if(TROUPE_REDIS)
  connector_library(REDIS hiredis libhiredis-dev)
  troupe_batch(troupe_connectors redis/redis.cpp redis/redis_client.cpp)
endif()
if(TROUPE_RABBITMQ)
  connector_library(RABBITMQ librabbitmq librabbitmq-dev)
  troupe_batch(troupe_connectors rabbitmq/amqp_channel.cpp rabbitmq/rabbitmq.cpp)
endif()
