troupe_folder_needs(troupe)

set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(with_broker Python3::Interpreter ${here}/with_broker.py)

function(client_test name)
  # Where Debian keeps JavaScript modules, for a node of another origin.
  if(NOT DEFINED ENV{NODE_PATH})
    set(modules NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs)
  endif()
  troupe_test(clients_${name} TIER standard LABELS clients TIMEOUT 120
    ENVIRONMENT ${modules} ${ARGN})
  if(NOT name MATCHES "chromium|fleet") # with less, below
    also_with_three_nodes(clients_${name})
  endif()
endfunction()

add_executable(paho_c paho_c.c)
target_link_libraries(paho_c PRIVATE paho-mqtt3cs)

foreach(version 3.1.1 5)
  client_test(mosquitto_${version} NEEDS mosquitto_clients COMMAND
    Python3::Interpreter ${here}/mosquitto_test.py ${version})
  client_test(paho_python_${version} NEEDS paho_python COMMAND ${with_broker}
    ${Python3_EXECUTABLE} ${here}/paho_python_test.py {port} ${version})
  client_test(paho_c_${version} NEEDS libpaho COMMAND ${with_broker}
    $<TARGET_FILE:paho_c> tcp://127.0.0.1:{port} ${version})
  # It waits for its socket although a frame has more packets.
  client_test(paho_c_ws_${version} NEEDS libpaho COMMAND ${with_broker}
    --set listeners.ws.default.websocket.mqtt_piggyback=single
    $<TARGET_FILE:paho_c> ws://127.0.0.1:{ws}/mqtt ${version})
  client_test(paho_c_wss_${version} NEEDS libpaho COMMAND ${with_broker}
    --set listeners.wss.default.websocket.mqtt_piggyback=single
    $<TARGET_FILE:paho_c> wss://127.0.0.1:{wss}/mqtt ${version} {ca})
  client_test(mqttjs_${version} NEEDS mqttjs COMMAND ${with_broker}
    node ${here}/mqttjs_test.js {port} ${version})
  client_test(mqttjs_ws_${version} NEEDS mqttjs COMMAND ${with_broker}
    node ${here}/mqttjs_test.js {ws} ${version} ws)
  client_test(mqttjs_wss_${version} NEEDS mqttjs COMMAND ${with_broker}
    node ${here}/mqttjs_test.js {wss} ${version} wss {ca})
endforeach()

client_test(mosquitto_bridge NEEDS mosquitto COMMAND
  Python3::Interpreter ${here}/mosquitto_bridge_test.py)

troupe_scripts(clients TIER standard LABELS clients NEEDS bearssl mbedtls openssl SCRIPTS small_tls)

client_test(chromium NEEDS browser browserify mqttjs COMMAND
  Python3::Interpreter ${here}/chromium_test.py)

if(TROUPE_RAFT)
  troupe_scripts(clients TIER long LABELS clients TIMEOUT 1200 NEEDS cluster java_clients
    paho_go SCRIPTS backends)
  troupe_test(clients_restarts TIER standard LABELS clients members TIMEOUT 900
    NEEDS troupe cluster mqttjs_from_npm paho_python
    COMMAND Python3::Interpreter ${here}/restarts_test.py)
  also_with_long_cases(clients_restarts)
  troupe_scripts(clients TIER standard LABELS clients TIMEOUT 600
    NEEDS cluster mosquitto_clients paho_python SCRIPTS defaults)
endif()

add_executable(fleet fleet/link.cpp fleet/main.cpp)
target_link_libraries(fleet PRIVATE troupe::protocol)
set(a_fleet ${with_broker} --set mqtt.max_mqueue_len=100000
  --set mqtt.shared_subscription_strategy=hash_clientid $<TARGET_FILE:fleet> {port})
client_test(fleet NEEDS open_files COMMAND ${a_fleet})
# Three nodes share the cores, so each device has less to say.
if(TROUPE_RAFT)
  troupe_test(clients_fleet_3_nodes TIER long LABELS clients members NEEDS cluster open_files
    ENVIRONMENT TROUPE_TEST_NODES=3 TROUPE_NODE__REACTORS=1 COMMAND ${a_fleet} 14)
endif()
