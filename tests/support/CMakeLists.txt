add_library(troupe_test_main OBJECT test_main.cpp)
target_link_libraries(troupe_test_main PRIVATE troupe_test_options)

troupe_test_library(test_paths)
target_sources(troupe_test_paths PRIVATE paths.cpp)
set_property(SOURCE paths.cpp PROPERTY COMPILE_DEFINITIONS
  TROUPE_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
  TROUPE_BINARY_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

troupe_test_library(test_support DEPENDS troupe::test_paths Boost::headers)
troupe_batch(troupe_test_support broker.cpp bytes.cpp client.cpp packet.cpp
  proxy_header.cpp websocket.cpp)

# Tests preload it into a broker to make its system calls fail.
add_library(server_faults MODULE faults.c)
target_compile_definitions(server_faults PRIVATE _GNU_SOURCE)
target_link_libraries(server_faults PRIVATE ${CMAKE_DL_LIBS})

# Tests preload it into a broker to count its live heap. It replaces the allocator, so it must
# not be sanitized, and the compiler must not turn its functions into calls of each other.
add_library(server_heap MODULE heap.c)
target_compile_definitions(server_heap PRIVATE _GNU_SOURCE)
target_compile_options(server_heap PRIVATE -fno-builtin -fno-sanitize=all)

troupe_test_program(support TIER quick LABELS support DEPENDS troupe::test_support)
troupe_suites(support packet_test.cpp)
troupe_scripts(support TIER quick LABELS support TIMEOUT 60 SCRIPTS
  fault_proxy free_ports guards processes)
troupe_scripts(support TIER quick LABELS support TIMEOUT 60
  ENVIRONMENT TROUPE_TEST_HEAP_LIBRARY=$<TARGET_FILE:server_heap> SCRIPTS heap)
troupe_scripts(support TIER quick LABELS support TIMEOUT 60 NEEDS git SCRIPTS commit)
if(NOT TROUPE_WITHOUT_CAF)
  troupe_scripts(support TIER quick LABELS support TIMEOUT 60 NEEDS troupe SCRIPTS frozen_clock)
endif()
