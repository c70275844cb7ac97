foreach(target packets properties filters)
  troupe_fuzzer(fuzz_${target} SOURCES fuzz_${target}.cpp
    DEPENDS troupe_protocol_samples LABELS protocol
    CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_${target})
endforeach()

# `make_corpus tests/fuzz/corpus` writes the seeds that are in the repository.
add_executable(make_corpus make_corpus.cpp)
target_link_libraries(make_corpus PRIVATE troupe_protocol_samples)

foreach(target log_entry state_row)
  troupe_fuzzer(fuzz_${target} SOURCES fuzz_${target}.cpp
    DEPENDS troupe::cluster LABELS codec
    CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_${target})
endforeach()

# `make_record_corpus tests/fuzz/corpus` does the same for stored records.
add_executable(make_record_corpus make_record_corpus.cpp)
target_link_libraries(make_record_corpus PRIVATE troupe::cluster)

foreach(target proxy psk websocket websocket_handshake websocket_inflate)
  troupe_fuzzer(fuzz_${target} SOURCES fuzz_${target}.cpp
    DEPENDS troupe::net troupe::test_support LABELS codec
    CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_${target})
endforeach()

# `make_net_corpus tests/fuzz/corpus` does the same for what comes before MQTT.
add_executable(make_net_corpus make_net_corpus.cpp)
target_link_libraries(make_net_corpus PRIVATE
  troupe::net troupe::test_support)

foreach(target acl bans)
  troupe_fuzzer(fuzz_${target} SOURCES fuzz_${target}.cpp
    DEPENDS troupe::auth LABELS auth
    CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_${target})
endforeach()
troupe_fuzzer(fuzz_users SOURCES fuzz_users.cpp
  DEPENDS troupe::auth LABELS auth
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_users)

troupe_fuzzer(fuzz_link SOURCES fuzz_link.cpp
  DEPENDS troupe::links LABELS codec
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_link)

# `make_link_corpus tests/fuzz/corpus` does the same for links between nodes.
add_executable(make_link_corpus make_link_corpus.cpp)
target_link_libraries(make_link_corpus PRIVATE troupe::links)

troupe_fuzzer(fuzz_sql SOURCES fuzz_sql.cpp
  DEPENDS troupe::sql LABELS rules
  CORPUS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/fuzz_sql)
