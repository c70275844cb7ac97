troupe_test_program(shard TIER quick LABELS shard rules codec DEPENDS troupe::shard)
troupe_suites(shard approximate_set_test.cpp backlog_find_test.cpp exclusive_test.cpp
  formats_test.cpp group_nodes_test.cpp groups_test.cpp limits_test.cpp
  log_codec_test.cpp messages_test.cpp outbox_test.cpp owners_test.cpp qos2_test.cpp
  random_test.cpp records_test.cpp)
troupe_suites(shard registry_test.cpp resident_table_test.cpp retained_scan_test.cpp
  retained_test.cpp row_codec_test.cpp row_find_test.cpp row_keys_test.cpp
  sequence_table_test.cpp sessions_test.cpp shard_time_test.cpp slow_disk_test.cpp
  tables_test.cpp time_base_test.cpp timer_window_test.cpp owner_index_test.cpp
  held_wills_test.cpp timer_batch_test.cpp checksum_test.cpp version_test.cpp
  wildcard_rows_test.cpp wildcard_set_test.cpp expiry_steps_test.cpp background_test.cpp)
troupe_suites(shard device_codec_test.cpp devices_test.cpp tenant_shares_test.cpp
  timeline_test.cpp discards_test.cpp group_grace_test.cpp
  group_queue_test.cpp member_room_test.cpp receipts_test.cpp streams_test.cpp audit_chains_test.cpp
  client_presence_test.cpp clock_history_test.cpp split_test.cpp)
# These take minutes under the sanitizers.
set_tests_properties(shard_log_codec shard_random PROPERTIES TIMEOUT 2400)
