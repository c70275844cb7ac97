find_library(TROUPE_PAHO_CS paho-mqtt3cs)
find_path(TROUPE_PAHO_C_HEADERS MQTTClient.h)
find_program(TROUPE_NODE NAMES node nodejs)

set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(with_broker Python3::Interpreter ${here}/with_broker.py)
set(left_out Python3::Interpreter -c "import sys\nprint(sys.argv[1])\nsys.exit(77)")

# client_test(<name> COMMAND ...): left out, with exit code 77 and a reason,
# where the client library is not installed.
function(client_test name)
  cmake_parse_arguments(ARG "" "" "COMMAND" ${ARGN})
  # Where Debian keeps JavaScript modules, for a node of another origin.
  if(NOT DEFINED ENV{NODE_PATH})
    set(modules NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs)
  endif()
  troupe_test(clients_${name} TIER standard LABELS clients TIMEOUT 120
    ENVIRONMENT ${modules} COMMAND ${ARG_COMMAND})
  set_tests_properties(clients_${name} PROPERTIES SKIP_RETURN_CODE 77)
  if(NOT name MATCHES "chromium|fleet") # with less, below
    also_with_three_nodes(clients_${name})
  endif()
endfunction()

if(TROUPE_PAHO_CS AND TROUPE_PAHO_C_HEADERS)
  add_executable(paho_c paho_c.c)
  target_include_directories(paho_c SYSTEM PRIVATE ${TROUPE_PAHO_C_HEADERS})
  target_link_libraries(paho_c PRIVATE ${TROUPE_PAHO_CS})
endif()

foreach(version 3.1.1 5)
  client_test(mosquitto_${version} COMMAND
    Python3::Interpreter ${here}/mosquitto_test.py ${version})
  client_test(paho_python_${version} COMMAND ${with_broker}
    ${Python3_EXECUTABLE} ${here}/paho_python_test.py {port} ${version})
  if(TARGET paho_c)
    client_test(paho_c_${version} COMMAND ${with_broker}
      $<TARGET_FILE:paho_c> tcp://127.0.0.1:{port} ${version})
    # It waits for its socket although a frame has more packets.
    client_test(paho_c_ws_${version} COMMAND ${with_broker}
      --set listeners.ws.default.websocket.mqtt_piggyback=single
      $<TARGET_FILE:paho_c> ws://127.0.0.1:{ws}/mqtt ${version})
    client_test(paho_c_wss_${version} COMMAND ${with_broker}
      --set listeners.wss.default.websocket.mqtt_piggyback=single
      $<TARGET_FILE:paho_c> wss://127.0.0.1:{wss}/mqtt ${version} {ca})
  else()
    client_test(paho_c_${version} COMMAND
      ${left_out} "left out: libpaho-mqtt-dev is not installed")
  endif()
  if(TROUPE_NODE)
    client_test(mqttjs_${version} COMMAND ${with_broker}
      ${TROUPE_NODE} ${here}/mqttjs_test.js {port} ${version})
    client_test(mqttjs_ws_${version} COMMAND ${with_broker}
      ${TROUPE_NODE} ${here}/mqttjs_test.js {ws} ${version} ws)
    client_test(mqttjs_wss_${version} COMMAND ${with_broker}
      ${TROUPE_NODE} ${here}/mqttjs_test.js {wss} ${version} wss {ca})
  else()
    client_test(mqttjs_${version} COMMAND
      ${left_out} "left out: nodejs is not installed")
  endif()
endforeach()

client_test(mosquitto_bridge COMMAND
  Python3::Interpreter ${here}/mosquitto_bridge_test.py)

client_test(chromium COMMAND
  Python3::Interpreter ${here}/chromium_test.py)

if(TROUPE_RAFT)
  troupe_scripts(clients TIER long LABELS clients TIMEOUT 1200 SCRIPTS backends)
endif()

add_executable(fleet fleet/link.cpp fleet/main.cpp)
target_link_libraries(fleet PRIVATE troupe::protocol)
set(a_fleet ${with_broker} --set mqtt.max_mqueue_len=100000
  --set mqtt.shared_subscription_strategy=hash_clientid $<TARGET_FILE:fleet> {port})
client_test(fleet COMMAND ${a_fleet})
# Three nodes share the cores, so each device has less to say.
if(TROUPE_RAFT)
  troupe_test(clients_fleet_3_nodes TIER long LABELS clients members
    ENVIRONMENT TROUPE_TEST_NODES=3 TROUPE_NODE__REACTORS=1 COMMAND ${a_fleet} 14)
endif()
