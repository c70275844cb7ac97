# The frames as a later version may have them: with more fields, and more kinds.
# The numbers are the next ones that are free.
find_package(CapnProto REQUIRED)
set_property(DIRECTORY APPEND PROPERTY
  CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cluster/links/link.capnp)
file(READ ${PROJECT_SOURCE_DIR}/cluster/links/link.capnp later)
string(REGEX REPLACE "\n@0x[0-9a-f]+;" "\n@0xb2fa18483bbd1454;" later "${later}")
string(REPLACE "troupe::cluster::links::wire" "troupe::test::later" later "${later}")
string(REPLACE "    retired @10 :Retired;"
  "    retired @10 :Retired;\n    news @11 :Text;" later "${later}")
string(REPLACE "  messageMax @13 :UInt64;"
  "  messageMax @13 :UInt64;\n  zone @19 :Text;\n  weight @20 :UInt64;" later "${later}")
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/later.capnp CONTENT "${later}" @ONLY)
set(CAPNPC_SRC_PREFIX ${CMAKE_CURRENT_BINARY_DIR})
set(CAPNPC_OUTPUT_DIR ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR})
capnp_generate_cpp(later_sources later_headers ${CMAKE_CURRENT_BINARY_DIR}/later.capnp)
add_library(troupe_later_frames STATIC ${later_sources})
target_include_directories(troupe_later_frames SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR})
target_compile_features(troupe_later_frames PUBLIC cxx_std_20)
target_compile_options(troupe_later_frames PRIVATE -w)
target_link_libraries(troupe_later_frames PUBLIC CapnProto::capnp)
add_dependencies(generated_headers troupe_later_frames)

troupe_test_program(cluster_links TIER quick LABELS links net DEPENDS troupe::links
  troupe_later_frames)
troupe_suites(cluster_links hub_support.cpp sockets.cpp frames_test.cpp
  hub_failures_test.cpp hub_refusals_test.cpp hub_test.cpp link_end_test.cpp
  mailbox_test.cpp message_history_test.cpp node_tls_test.cpp pairing_test.cpp
  random_test.cpp refusals_test.cpp turns_test.cpp)
