troupe_folder_needs()
troupe_scripts(docs TIER long LABELS docs TIMEOUT 600 NEEDS troupe browser mkdocs SCRIPTS site)

troupe_folder_needs(troupe)

# The manual's examples. The test structure_documents checks its links.
troupe_scripts(docs TIER standard LABELS docs NEEDS curl mosquitto_clients SCRIPTS examples)
if(TROUPE_RAFT)
  troupe_scripts(docs TIER standard LABELS docs NEEDS cluster mosquitto_clients SCRIPTS recovery)
endif()
if(TROUPE_RAFT AND TROUPE_POSTGRESQL)
  troupe_scripts(docs TIER standard LABELS docs NEEDS cluster curl mosquitto_clients postgresql
    SCRIPTS tutorial)
endif()

troupe_scripts(docs TIER standard LABELS docs clients NEEDS paho_java SCRIPTS java)
also_with_long_cases(docs_java NEEDS cluster)
if(TROUPE_RAFT)
  troupe_scripts(docs TIER long LABELS docs clients TIMEOUT 900 NEEDS cluster paho_java postgresql
    SCRIPTS java_outage)
endif()

set(examples ${PROJECT_SOURCE_DIR}/docs/getting-started/examples)

function(client_example name need)
  troupe_test(docs_client_${name} TIER standard LABELS docs clients NEEDS ${need}
    ENVIRONMENT NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/clients_test.py ${ARGN})
endfunction()

client_example(python paho_python ${Python3_EXECUTABLE} ${examples}/device.py)
troupe_test(docs_client_java TIER long LABELS docs clients TIMEOUT 600 NEEDS paho_java
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/clients_test.py ${examples}/Device.java)
client_example(javascript mqttjs node ${examples}/device.js)
add_executable(example_device ${examples}/device.c)
target_link_libraries(example_device PRIVATE paho-mqtt3cs)
client_example(c libpaho $<TARGET_FILE:example_device>)
