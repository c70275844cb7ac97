if(TROUPE_WITHOUT_CAF)
  return()
endif()
troupe_test(server_pages SOURCES pages_test.cpp DEPENDS troupe::server
  LABELS server)
troupe_test(server_api_rules SOURCES api_test.cpp DEPENDS troupe::server
  LABELS server)
troupe_test(server_service_manager SOURCES service_manager_test.cpp
  DEPENDS troupe::server LABELS server)
troupe_test(server_health_rules SOURCES health_rules_test.cpp
  DEPENDS troupe::server LABELS server)
troupe_test(server_ctl_nodes SOURCES ctl_nodes_test.cpp
  DEPENDS troupe::server LABELS server)
if(TROUPE_RAFT)
  troupe_test(server_cluster_rules SOURCES cluster_rules_test.cpp
    DEPENDS troupe::server LABELS server)
  troupe_test(server_node_discovery SOURCES node_discovery_test.cpp
    DEPENDS troupe::server LABELS server)
endif()
troupe_test(server_shared_rules SOURCES shared_rules_test.cpp
  DEPENDS troupe::server LABELS server)
troupe_test(server_shard_check SOURCES shard_check_test.cpp
  DEPENDS troupe::server LABELS server)
troupe_test(server_new_life SOURCES new_life_test.cpp
  DEPENDS troupe::server LABELS server)
troupe_test(server_options SOURCES options_test.cpp
  DEPENDS troupe::server LABELS server)
troupe_test(server_wall_time SOURCES wall_time_test.cpp
  DEPENDS troupe::server LABELS server)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_library(server_faults MODULE faults.c)
target_compile_definitions(server_faults PRIVATE _GNU_SOURCE)
target_link_libraries(server_faults PRIVATE ${CMAKE_DL_LIBS})

foreach(subject access alarms api api_accounts api_consumers api_devices api_people
    api_publish api_reading api_settings api_trace client_news ctl ctl_commands data description dials
    disk_full faults files http https import large limits listeners log long_work overload
    passwd process proxy quick_start service session_owner takeover tls trace websocket)
  add_test(NAME server_${subject} COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py)
  set_tests_properties(server_${subject} PROPERTIES LABELS server TIMEOUT 300
    ENVIRONMENT
    "PYTHONDONTWRITEBYTECODE=1;TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR};TROUPE_PROGRAM=$<TARGET_FILE:troupe>;TROUPE_TEST_FAULTS_LIBRARY=$<TARGET_FILE:server_faults>")
endforeach()
# Moves gigabytes.
set_tests_properties(server_large PROPERTIES TIMEOUT 900)
# Limits of a listener, retained and live messages, locks: reactors share them.
foreach(subject access faults listeners)
  also_with_four_reactors(server_${subject} COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py)
endforeach()
# Which mounts file systems of its own, where that is permitted.
set_tests_properties(server_disk_full PROPERTIES
  SKIP_REGULAR_EXPRESSION "cannot be mounted")
troupe_knows_paths(pages_test.cpp)
