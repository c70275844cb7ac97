troupe_library(connectors DEPENDS troupe::sql troupe::auth troupe::drivers)
troupe_precompile(troupe_connectors library)
troupe_batch(troupe_connectors connector_types.cpp database/cursors.cpp mqtt/mqtt_client.cpp
  record.cpp history_fence.cpp writer_lineage.cpp rendering.cpp
  mqtt/mqtt.cpp mqtt/lenient_publish.cpp queue_record.cpp
  source_mark.cpp read_cursor.cpp read_positions.cpp
  rocketmq/broker_reader.cpp rocketmq/channel.cpp
  rocketmq/consumer.cpp rocketmq/decompression.cpp rocketmq/directory.cpp rocketmq/frame.cpp
  rocketmq/message.cpp rocketmq/producer.cpp rocketmq/rocketmq.cpp rocketmq/route.cpp
  rocketmq/send_action.cpp mqtt/emqx_api.cpp mqtt/link_session.cpp
  mqtt/mqtt_source.cpp mqtt/mqtt_publisher.cpp)
troupe_batch(troupe_connectors s3/gzip_stream.cpp s3/object_names.cpp s3/s3.cpp s3/s3_action.cpp)
troupe_batch(troupe_connectors database/database.cpp
  database/sql_action.cpp redis/redis_action.cpp)

find_package(ZLIB REQUIRED)
find_library(LZ4_LIBRARY lz4 REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)
target_link_libraries(troupe_connectors PRIVATE ZLIB::ZLIB ${LZ4_LIBRARY} ${ZSTD_LIBRARY})

set(parts)
if(TROUPE_CURL)
  troupe_link_part(troupe_connectors CURL libcurl libcurl4-openssl-dev)
  list(APPEND parts http/body_template.cpp http/confluent.cpp
    http/http_connector.cpp http/target_template.cpp http/webhook.cpp
    time_series/insert_template.cpp time_series/rest_dialect.cpp time_series/influxdb.cpp
    time_series/line_template.cpp time_series/iotdb.cpp time_series/tdengine.cpp
    time_series/row_times.cpp)
else()
  list(APPEND parts confluent_absent.cpp)
endif()
if(TROUPE_KAFKA)
  # A newer librdkafka.so.1 takes its place at run time: see scripts/private_librdkafka.py.
  troupe_link_part(troupe_connectors KAFKA rdkafka librdkafka-dev)
  pkg_check_modules(KERBEROS QUIET mit-krb5-gssapi mit-krb5)
  troupe_require(KAFKA KERBEROS_FOUND libkrb5-dev)
  target_link_libraries(troupe_connectors PRIVATE ${KERBEROS_LINK_LIBRARIES})
  find_library(SNAPPY_LIBRARY snappy REQUIRED)
  target_link_libraries(troupe_connectors PRIVATE ${SNAPPY_LIBRARY})
  troupe_batch(troupe_connectors kafka/kafka.cpp kafka/broker_set.cpp kafka/coordinators.cpp
    kafka/kafka_fence.cpp kafka/producer.cpp kafka/topic_table.cpp kafka/transaction_pool.cpp
    kafka/transactional_producer.cpp kafka/wire/channel.cpp kafka/wire/record_batch.cpp
    kafka/wire/sasl.cpp)
  list(APPEND parts kafka/kafka_action.cpp
    kafka/client.cpp kafka/client_options.cpp kafka/kerberos_login.cpp
    kafka/consumer.cpp kafka/kafka_source.cpp kafka/newer_calls.cpp)
endif()
if(TROUPE_POSTGRESQL)
  troupe_link_part(troupe_connectors POSTGRESQL libpq libpq-dev)
  list(APPEND parts pgsql/pgsql.cpp)
endif()
if(TROUPE_MYSQL)
  troupe_link_part(troupe_connectors MYSQL libmariadb libmariadb-dev)
  list(APPEND parts mysql/mysql.cpp)
endif()
if(TROUPE_REDIS)
  troupe_link_part(troupe_connectors REDIS hiredis libhiredis-dev)
  list(APPEND parts redis/redis.cpp redis/redis_cluster_batch.cpp)
endif()
if(TROUPE_RABBITMQ)
  troupe_link_part(troupe_connectors RABBITMQ librabbitmq librabbitmq-dev)
  list(APPEND parts rabbitmq/amqp_channel.cpp rabbitmq/rabbitmq.cpp)
endif()
troupe_batch(troupe_connectors ${parts})
