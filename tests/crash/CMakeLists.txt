# The checks of the crash tests, against histories in which something is wrong.
troupe_scripts(crash TIER quick LABELS crash TIMEOUT 60 SCRIPTS checker group_watch)
troupe_scripts(crash TIER standard LABELS crash NEEDS troupe SCRIPTS device_checker)
troupe_scripts(crash TIER quick LABELS crash TIMEOUT 120 SCRIPTS report_page)

troupe_folder_needs(troupe)
set(one_node Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/crash_test.py)
troupe_test(crash TIER quick LABELS crash TIMEOUT 120 COMMAND ${one_node} --kills 5)
also_with_four_reactors(crash)
troupe_test(crash_chaos TIER chaos COMMAND ${one_node} --chaos --kills 50)
set(key_file TROUPE_STORAGE__ENCRYPTION_KEY_FILE=${PROJECT_SOURCE_DIR}/tests/support/keys)
troupe_repeat(crash encrypted ${key_file}/sm4.keys)
troupe_test(crash_encrypted_chaos TIER chaos ENVIRONMENT ${key_file}/aes.keys
  COMMAND ${one_node} --chaos --kills 50)

# The fast client of the fault report, and the tests of its checker.
add_executable(crash_volume)
troupe_batch(crash_volume volume/main.cpp volume/publisher.cpp volume/roaming_client.cpp
  volume/stream_checker.cpp volume/subscriber.cpp)
target_link_libraries(crash_volume PRIVATE troupe::load)
troupe_scripts(crash TIER long LABELS crash NEEDS crash_volume SCRIPTS volume)
troupe_scripts(crash TIER long LABELS crash SCRIPTS abort)

if(NOT TROUPE_RAFT)
  return()
endif()
# The same clients, and three processes that are one broker.
troupe_folder_needs(troupe troupe-bench cluster)
set(nodes Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/cluster_crash_test.py)
troupe_test(cluster_crash TIER standard LABELS crash members COMMAND ${nodes} --kills 10)
troupe_test(cluster_crash_chaos TIER chaos COMMAND ${nodes} --chaos --kills 50)
troupe_test(cluster_crash_sixteen TIER long LABELS crash members
  COMMAND ${nodes} --kills 10 --set shards.count=16)
troupe_test(cluster_crash_encrypted_chaos TIER chaos ENVIRONMENT ${key_file}/aes.keys
  COMMAND ${nodes} --chaos --kills 50 --set shards.count=16)
troupe_scripts(crash TIER long LABELS crash members TIMEOUT 600 NEEDS crash_volume
  SCRIPTS fault_report)
# A node wakes up as its lease ends, and finds CONNECTs that have waited.
string(REPEAT "--trouble;pause;" 6 pauses)
troupe_test(cluster_crash_pauses TIER chaos COMMAND ${nodes} --kills 0 ${pauses})
troupe_test(cluster_crash_two_of_five TIER chaos
  COMMAND ${nodes} --nodes 5 --kills 5 --trouble two_away --trouble two_away)
# Each of these fills two cores. Side by side, their nodes and clients miss the checker's deadlines.
set_tests_properties(cluster_crash_chaos cluster_crash_encrypted_chaos cluster_crash_pauses
  cluster_crash_two_of_five PROPERTIES RUN_SERIAL TRUE)

# Each scenario has a short form, and its full size in the tier chaos.
foreach(scenario backends devices leader_kills link_bytes presence rolling_upgrade scale split
    split_stuck upgrade_after_split upgrade_one_shard)
  set(script Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${scenario}_test.py)
  troupe_test(crash_${scenario} TIER long LABELS crash members TIMEOUT 600 COMMAND ${script})
  troupe_test(crash_${scenario}_chaos TIER chaos COMMAND ${script} --full)
  set_tests_properties(crash_${scenario} crash_${scenario}_chaos PROPERTIES RUN_SERIAL TRUE)
endforeach()
