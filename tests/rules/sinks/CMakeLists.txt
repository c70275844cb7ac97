troupe_test_program(rules_sinks TIER quick LABELS sinks DEPENDS troupe::sinks)
troupe_suites(rules_sinks lane_test.cpp retry_policy_test.cpp)

function(sink_tests)
  troupe_scripts(rules_sinks TIER standard LABELS sinks TIMEOUT 900 ${ARGN})
endfunction()

sink_tests(SCRIPTS bridges events mqtt tally)
sink_tests(ENVIRONMENT TROUPE_NODE__REACTORS=4 SCRIPTS rules)
sink_tests(ENVIRONMENT TROUPE_NODE__REACTORS=2 SCRIPTS changes loading)
if(TROUPE_POSTGRESQL)
  sink_tests(SCRIPTS pgsql)
endif()
if(TROUPE_MYSQL)
  sink_tests(SCRIPTS mysql)
  also_with_oracle_mysql(rules_sinks_mysql)
  # These cases send each kind of statement that the connector has.
  troupe_test(rules_sinks_mysql_oracle_short TIER standard LABELS sinks
    ENVIRONMENT TROUPE_TEST_MYSQL_SERVER=mysql
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/mysql_test.py
      -k with_expressions -k numbers -k sql_mode -k restored_copies)
  set_property(TEST rules_sinks_mysql_oracle_short
    PROPERTY SKIP_REGULAR_EXPRESSION "there is no MySQL")
endif()
if(TROUPE_REDIS)
  sink_tests(SCRIPTS redis)
endif()
if(TROUPE_RABBITMQ)
  sink_tests(SCRIPTS rabbitmq)
endif()
if(TROUPE_CURL)
  sink_tests(SCRIPTS dead_letters http influxdb tdengine iotdb)
endif()
if(TROUPE_CURL AND TROUPE_PROTOBUF)
  sink_tests(SCRIPTS schemas)
endif()
if(TROUPE_KAFKA AND TROUPE_POSTGRESQL)
  sink_tests(SCRIPTS story)
endif()
if(TROUPE_KAFKA)
  add_executable(kafka_mock kafka_mock.cpp) # `./dev bench rules` runs it too
  target_link_libraries(kafka_mock PRIVATE troupe_options PkgConfig::KAFKA)
  sink_tests(SCRIPTS kafka)
endif()
