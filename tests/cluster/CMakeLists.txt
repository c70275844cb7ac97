foreach(subject
    tables registry sessions owners exclusive qos2 limits messages retained groups group_nodes
    outbox random records shard_time slow_disk)
  troupe_test(cluster_${subject} SOURCES ${subject}_test.cpp
    DEPENDS troupe::cluster LABELS rules)
endforeach()
foreach(subject
    time_base log_codec row_codec row_keys formats row_find backlog_find
    retained_scan resident_table sequence_table timer_window approximate_set)
  troupe_test(cluster_${subject} SOURCES ${subject}_test.cpp
    DEPENDS troupe::cluster LABELS codec)
endforeach()
troupe_knows_paths(formats_test.cpp)
add_subdirectory(raft)
# Every changed byte of every kind of entry takes minutes under the sanitizers.
set_tests_properties(cluster_log_codec PROPERTIES TIMEOUT 900)
