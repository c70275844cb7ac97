if(TROUPE_WITHOUT_CAF)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# sink_test(<name> [VARIABLE=value...]): <name>_test.py as the test sinks_<name>.
function(sink_test name)
  set(tests ${PROJECT_SOURCE_DIR}/tests)
  set(environment PYTHONDONTWRITEBYTECODE=1
    PYTHONPATH=${tests}/server:${tests}/support:${tests}/clients:${PROJECT_SOURCE_DIR}/scripts
    TROUPE_PROGRAM=$<TARGET_FILE:troupe>
    TROUPE_TEST_RAFT=$<BOOL:${TROUPE_RAFT}> ${ARGN})
  add_test(NAME sinks_${name} COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(sinks_${name} PROPERTIES
    LABELS sinks TIMEOUT 900 ENVIRONMENT "${environment}")
endfunction()

if(TROUPE_POSTGRESQL)
  sink_test(pgsql)
endif()
if(TROUPE_MYSQL)
  sink_test(mysql)
endif()
if(TROUPE_REDIS)
  sink_test(redis)
endif()
if(TROUPE_RABBITMQ)
  sink_test(rabbitmq)
endif()

sink_test(tally)
troupe_test(sinks_lane SOURCES lane_test.cpp DEPENDS troupe::sinks LABELS sinks)
sink_test(rules TROUPE_NODE__REACTORS=4
  TROUPE_TEST_FAULTS_LIBRARY=$<TARGET_FILE:server_faults>)
sink_test(events)
sink_test(changes TROUPE_NODE__REACTORS=2)

sink_test(mqtt)
if(TROUPE_CURL)
  foreach(name http influxdb tdengine iotdb)
    sink_test(${name})
  endforeach()
endif()
if(TROUPE_CURL AND TROUPE_PROTOBUF)
  sink_test(schemas)
endif()
if(TROUPE_KAFKA)
  add_executable(kafka_mock kafka_mock.cpp) # `./dev bench rules` runs it too
  target_link_libraries(kafka_mock PRIVATE troupe_options PkgConfig::KAFKA)
  sink_test(kafka TROUPE_KAFKA_MOCK=$<TARGET_FILE:kafka_mock>)
  if(TROUPE_POSTGRESQL)
    sink_test(story TROUPE_KAFKA_MOCK=$<TARGET_FILE:kafka_mock>)
  endif()
endif()
