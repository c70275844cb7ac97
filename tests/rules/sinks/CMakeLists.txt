troupe_folder_needs(troupe)

troupe_test_program(rules_sinks TIER quick LABELS sinks DEPENDS troupe::sinks)
troupe_suites(rules_sinks bypass_test.cpp lane_test.cpp retry_policy_test.cpp)

function(sink_tests)
  troupe_scripts(rules_sinks TIER standard LABELS sinks TIMEOUT 900 ${ARGN})
endfunction()

function(long_sink_tests)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 ${ARGN})
endfunction()

# cluster_cases_apart(<script> <tier> [<need> ...]): the script's test skips its cases with a
# cluster, so it does not occupy a whole core. They run as rules_sinks_<script>_cluster, and
# have to be in a class ThreeNodes or have killed_leader in their names.
function(cluster_cases_apart script tier)
  set_property(TEST rules_sinks_${script} APPEND PROPERTY ENVIRONMENT TROUPE_TEST_RAFT=0)
  if(TROUPE_RAFT)
    troupe_test(rules_sinks_${script}_cluster TIER ${tier} LABELS sinks TIMEOUT 900
      NEEDS cluster ${ARGN}
      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py
        -k ThreeNodes -k killed_leader)
  endif()
endfunction()

sink_tests(SCRIPTS bridges events republish tally validations)
sink_tests(NEEDS mosquitto SCRIPTS mqtt)
cluster_cases_apart(mqtt long mosquitto)
also_with_long_cases(rules_sinks_validations NEEDS cluster)
sink_tests(ENVIRONMENT TROUPE_NODE__REACTORS=4 SCRIPTS rules)
sink_tests(ENVIRONMENT TROUPE_NODE__REACTORS=2 SCRIPTS changes loading)
cluster_cases_apart(changes standard ENVIRONMENT TROUPE_NODE__REACTORS=2)
cluster_cases_apart(loading standard ENVIRONMENT TROUPE_NODE__REACTORS=2)
if(TROUPE_RAFT)
  also_with_long_cases(rules_sinks_changes_cluster)
endif()
if(TROUPE_POSTGRESQL)
  sink_tests(NEEDS postgresql SCRIPTS pgsql)
  cluster_cases_apart(pgsql standard postgresql)
endif()
if(TROUPE_MYSQL)
  long_sink_tests(NEEDS mariadb SCRIPTS mysql)
  also_with_oracle_mysql(rules_sinks_mysql)
  troupe_needs(rules_sinks_mysql_oracle cluster)
  troupe_test(rules_sinks_mysql_oceanbase TIER long LABELS sinks TIMEOUT 1800
    NEEDS cluster oceanbase ENVIRONMENT TROUPE_TEST_MYSQL_SERVER=oceanbase TROUPE_TEST_LONG=1
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/mysql_test.py)
  cluster_cases_apart(mysql long mariadb)
  # These cases send each kind of statement that the connector has.
  troupe_test(rules_sinks_mysql_oracle_short TIER standard LABELS sinks NEEDS mysql
    ENVIRONMENT TROUPE_TEST_MYSQL_SERVER=mysql
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/mysql_test.py
      -k with_expressions -k numbers -k sql_mode -k restored_copies
      -k commits_of_workers)
endif()
function(fence_test name tier cases)
  troupe_test(rules_sinks_fence_${name} TIER ${tier} LABELS sinks TIMEOUT 900 NEEDS cluster ${ARGN}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/fence_test.py ${cases})
endfunction()
if(TROUPE_RAFT AND TROUPE_POSTGRESQL)
  fence_test(short standard
    InPostgres.test_the_next_batch_stops_the_old_cluster_until_an_operator_keeps_it postgresql)
  fence_test(backup standard
    InPostgres.test_a_backup_from_before_a_recovery_repeats_nothing postgresql)
  fence_test(pgsql long InPostgres postgresql)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 NEEDS cluster postgresql SCRIPTS
    switchover)
endif()
if(TROUPE_RAFT AND TROUPE_MYSQL)
  fence_test(mysql long InMysql mariadb)
  also_with_oracle_mysql(rules_sinks_fence_mysql)
endif()
if(TROUPE_RAFT AND TROUPE_KAFKA)
  fence_test(kafka long InKafka kafka WANTS librdkafka)
endif()
function(lost_data_test name tier cases)
  troupe_test(rules_sinks_lost_data_${name} TIER ${tier} LABELS sinks TIMEOUT 900 NEEDS ${ARGN}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lost_data_test.py ${cases})
endfunction()
if(TROUPE_POSTGRESQL)
  lost_data_test(short standard InPostgres.test_kept_messages_are_sent_again_before_newer_ones
    postgresql)
  lost_data_test(pgsql long InPostgres cluster postgresql)
endif()
if(TROUPE_MYSQL)
  lost_data_test(mysql long InMysql cluster mariadb)
endif()
if(TROUPE_KAFKA)
  lost_data_test(kafka long InKafka kafka WANTS librdkafka)
endif()
if(TROUPE_REDIS)
  sink_tests(NEEDS redis SCRIPTS redis)
  cluster_cases_apart(redis long redis)
endif()
long_sink_tests(NEEDS rocketmq SCRIPTS rocketmq)
troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS cluster rocketmq SCRIPTS
  rocketmq_action)
troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS rocketmq SCRIPTS
  rocketmq_source)
if(TROUPE_RAFT)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS cluster rocketmq SCRIPTS
    rocketmq_faults)
endif()
if(TROUPE_RABBITMQ)
  long_sink_tests(NEEDS rabbitmq SCRIPTS rabbitmq)
  cluster_cases_apart(rabbitmq long rabbitmq)
endif()
if(TROUPE_CURL)
  sink_tests(SCRIPTS backlog dead_letters http tdengine iotdb)
  cluster_cases_apart(dead_letters standard)
  cluster_cases_apart(http standard)
  cluster_cases_apart(tdengine long)
  cluster_cases_apart(iotdb long)
  troupe_test(rules_sinks_s3_short TIER standard LABELS sinks NEEDS seaweedfs
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/s3_test.py -k a_crash -k chosen_size)
  long_sink_tests(NEEDS cluster seaweedfs SCRIPTS s3)
  sink_tests(NEEDS influxdb SCRIPTS influxdb)
  cluster_cases_apart(influxdb long influxdb)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1200 NEEDS cluster iotdb SCRIPTS
    iotdb_server)
endif()
if(TROUPE_PROTOBUF)
  sink_tests(SCRIPTS schema_imports)
endif()
if(TROUPE_CURL AND TROUPE_PROTOBUF)
  sink_tests(SCRIPTS schemas)
  cluster_cases_apart(schemas standard)
endif()
if(TROUPE_KAFKA AND TROUPE_POSTGRESQL)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 NEEDS kafka postgresql WANTS
    librdkafka SCRIPTS story)
endif()
# The cases of suite.py about a failing destination.
function(destination_test name)
  troupe_test(rules_sinks_destinations_${name} TIER long LABELS sinks TIMEOUT 900
    NEEDS cluster ${ARGN} ENVIRONMENT TROUPE_TEST_LONG=1
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py -k bad_destination)
endfunction()
destination_test(mqtt mosquitto)
destination_test(rocketmq_action rocketmq)
if(TROUPE_CURL)
  foreach(name http iotdb tdengine)
    destination_test(${name})
  endforeach()
  troupe_test(rules_sinks_parking_short TIER standard LABELS sinks
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/parking_test.py Placeholders)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 SCRIPTS parking)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 NEEDS cluster SCRIPTS parked_topics)
  troupe_test(rules_sinks_parked_topics_short TIER standard LABELS sinks
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/parked_topics_test.py -k after_a_crash)
endif()
if(TROUPE_REDIS)
  destination_test(redis redis)
endif()
if(TROUPE_RABBITMQ)
  destination_test(rabbitmq rabbitmq)
endif()
if(TROUPE_KAFKA)
  destination_test(kafka kafka)
  destination_test(kafka_exactly_once kafka)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 300 SCRIPTS kafka_wire)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS kafka SCRIPTS kafka_scale)
  set_tests_properties(rules_sinks_kafka_scale PROPERTIES RUN_SERIAL TRUE)
endif()
# Only this library is redirected: a Python that is not Debian's needs its own libpython.
set(debian_kafka ${CMAKE_CURRENT_BINARY_DIR}/debian_kafka)
file(MAKE_DIRECTORY ${debian_kafka})
file(CREATE_LINK /usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/librdkafka.so.1
  ${debian_kafka}/librdkafka.so.1 SYMBOLIC)
if(TROUPE_KAFKA)
  sink_tests(SCRIPTS kafka_settings)
  troupe_test(rules_sinks_kafka_short TIER standard LABELS sinks TIMEOUT 900
    NEEDS kafka WANTS librdkafka
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/kafka_exactly_once_test.py
      -k has_not_heard_of)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS cluster kafka WANTS
    librdkafka SCRIPTS kafka kafka_exactly_once)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS kafka kerberos WANTS
    librdkafka SCRIPTS kafka_kerberos)
  # Again with Debian's librdkafka, which `./dev run` uses.
  troupe_repeat(rules_sinks_kafka debian LD_LIBRARY_PATH=${debian_kafka})
  if(TROUPE_RAFT)
    troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 3000 NEEDS cluster kafka WANTS
      librdkafka SCRIPTS kafka_faults)
    set_tests_properties(rules_sinks_kafka_faults PROPERTIES RUN_SERIAL TRUE)
  endif()
endif()
if(TROUPE_KAFKA)
  sink_tests(NEEDS kafka WANTS librdkafka SCRIPTS kafka_source)
  also_with_long_cases(rules_sinks_kafka_source)
  troupe_repeat(rules_sinks_kafka_source debian TROUPE_TEST_LONG=1
    LD_LIBRARY_PATH=${debian_kafka})
endif()
function(source_test name tier cases)
  troupe_test(rules_sinks_source_${name} TIER ${tier} LABELS sinks TIMEOUT 900 ${ARGN}
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/source_kinds_test.py ${cases})
endfunction()
source_test(short standard FromMqtt.test_a_device_at_its_quota_holds_up_only_its_own_commands)
source_test(unread standard FromMqtt.test_a_source_without_a_local_topic_or_a_rule_does_not_read)
source_test(new_rule standard
  FromMqtt.test_a_source_waits_until_the_shards_keep_messages_for_its_new_rule)
if(TROUPE_RAFT)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 NEEDS cluster SCRIPTS paused_rule)
  source_test(mqtt long FromMqtt NEEDS cluster)
  source_test(rocketmq long FromRocketMq NEEDS cluster rocketmq)
endif()
if(TROUPE_KAFKA AND TROUPE_RAFT)
  source_test(kafka long FromKafka NEEDS cluster kafka WANTS librdkafka)
  troupe_repeat(rules_sinks_source_kafka debian LD_LIBRARY_PATH=${debian_kafka})
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 1800 NEEDS cluster kafka WANTS
    librdkafka root SCRIPTS kafka_source_faults)
endif()
if(TROUPE_KAFKA AND TROUPE_RAFT AND TROUPE_MYSQL AND TROUPE_CURL)
  troupe_scripts(rules_sinks TIER long LABELS sinks TIMEOUT 900 NEEDS cluster kafka mariadb
    WANTS librdkafka SCRIPTS emqx4_story)
endif()
