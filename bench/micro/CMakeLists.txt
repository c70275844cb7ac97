find_package(benchmark QUIET)
if(benchmark_FOUND)
  add_executable(codec_bench codec_bench.cpp)
  target_link_libraries(codec_bench PRIVATE
    troupe::protocol benchmark::benchmark_main)
  add_executable(websocket_bench websocket_bench.cpp)
  target_link_libraries(websocket_bench PRIVATE
    troupe::net benchmark::benchmark_main)
  add_executable(link_bench link_bench.cpp)
  target_link_libraries(link_bench PRIVATE
    troupe::links benchmark::benchmark_main)
  add_executable(acl_bench acl_bench.cpp)
  target_link_libraries(acl_bench PRIVATE
    troupe::auth benchmark::benchmark_main)
  add_executable(storage_bench storage_bench.cpp)
  target_link_libraries(storage_bench PRIVATE
    troupe::storage troupe_rocksdb benchmark::benchmark_main)
  add_executable(record_bench record_bench.cpp)
  target_link_libraries(record_bench PRIVATE
    troupe::shard benchmark::benchmark_main)
  if(TROUPE_JQ)
    add_executable(sql_bench sql_bench.cpp)
    target_link_libraries(sql_bench PRIVATE
      troupe::sql ${JQ_LIBRARY} benchmark::benchmark_main)
  endif()
  if(TROUPE_RAFT)
    add_executable(raft_bench raft_bench.cpp)
    target_link_libraries(raft_bench PRIVATE
      troupe::raft benchmark::benchmark_main)
  endif()
  if(NOT TROUPE_WITHOUT_CAF)
    add_executable(matching_bench matching_bench.cpp)
    target_link_libraries(matching_bench PRIVATE
      troupe::actors benchmark::benchmark_main)
    add_executable(mailbox_bench mailbox_bench.cpp)
    target_link_libraries(mailbox_bench PRIVATE
      troupe::actors benchmark::benchmark_main)
  endif()
endif()

# Beside a broker's figures: bench/scripts/bench.py runs them.
add_executable(commit_bench commit_bench.cpp)
target_link_libraries(commit_bench PRIVATE troupe_rocksdb troupe_options)
if(TROUPE_RAFT)
  add_executable(quorum_bench quorum_bench.cpp)
  target_link_libraries(quorum_bench PRIVATE
    troupe::raft troupe::links troupe_options)
endif()
