# Every statement that binds a server has its test, and the page shows it.
troupe_test(conformance_table TIER quick LABELS conformance
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/report.py --check)
# The edits that break the broker for its tests fit the sources as they are.
troupe_test(conformance_mutations TIER quick LABELS conformance
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/mutations.py --check)

if(TROUPE_WITHOUT_CAF)
  return()
endif()
# The broker with a method of enhanced authentication that tests can steer.
add_executable(troupe_with_test_method test_method.cpp)
target_link_libraries(troupe_with_test_method PRIVATE troupe_main)

troupe_test_program(conformance TIER quick LABELS conformance TIMEOUT 120 NEEDS troupe
  DEPENDS troupe::protocol troupe::test_support)
add_dependencies(conformance_test troupe troupe_with_test_method)
troupe_batch(conformance_test scenario_connect.cpp scenario_publish.cpp
  scenario_session.cpp scenario_subscribe.cpp)
set(suites mqtt311_connect mqtt311_publish mqtt311_session mqtt311_subscribe mqtt31
  mqtt5_acks mqtt5_auth mqtt5_connack mqtt5_connect mqtt5_control mqtt5_data
  mqtt5_disconnect mqtt5_limits mqtt5_publish_properties mqtt5_publish mqtt5_session
  mqtt5_subscribe mqtt5_topics websocket)
list(TRANSFORM suites APPEND _test.cpp OUTPUT_VARIABLE sources)
troupe_suites(conformance ${sources})
list(TRANSFORM suites PREPEND conformance_ OUTPUT_VARIABLE tests)
also_with_three_nodes(${tests})
also_with_four_reactors(${tests})
