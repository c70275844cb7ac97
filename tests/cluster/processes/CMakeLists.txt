troupe_folder_needs(troupe cluster)

troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS cluster setup
  shared_settings)
also_with_long_cases(cluster_processes_shared_settings)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS accounts
  api_outage api_reading consumers discovery grow operators presence settings)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS mosquitto_clients
  SCRIPTS tool)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS haproxy SCRIPTS
  balancer)
also_with_long_cases(cluster_processes_grow cluster_processes_operators cluster_processes_tool)
also_with_long_cases(cluster_processes_settings cluster_processes_setup)
set_tests_properties(cluster_processes_operators_long PROPERTIES RUN_SERIAL TRUE)
# It measures how long a silent node is waited for.
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS lives)
set_tests_properties(cluster_processes_lives PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER standard LABELS members SCRIPTS audit)
also_with_long_cases(cluster_processes_audit)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS group_queue)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS group_order
  poison)
also_with_long_cases(cluster_processes_group_order cluster_processes_poison)
also_with_long_cases(cluster_processes_group_queue NEEDS troupe-bench)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS promtool SCRIPTS
  group_lag)
also_with_long_cases(cluster_processes_group_lag)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS operator_logins expiry_sweep)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS
  promise_disk promise_sessions)
set_tests_properties(cluster_processes_promise_sessions PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS any_node)
also_with_long_cases(cluster_processes_any_node)
troupe_scripts(cluster_processes TIER standard LABELS members SCRIPTS large_messages)
also_with_long_cases(cluster_processes_large_messages)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS server_faults
  SCRIPTS lists)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS root SCRIPTS
  disk_shares quorum_space)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS disks)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS root SCRIPTS
  disk_outages)
set_tests_properties(cluster_processes_disk_outages PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS
  certificates new_disk)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 1800 SCRIPTS many_new_disks)
troupe_scripts(cluster_processes TIER standard LABELS members SCRIPTS rolled_back)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS resets)
troupe_scripts(cluster_processes TIER standard LABELS members NEEDS cryptography TIMEOUT 900
  SCRIPTS tickets known_logins)
also_with_long_cases(cluster_processes_tickets cluster_processes_known_logins)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS repair)
also_with_long_cases(cluster_processes_repair)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 1800 SCRIPTS damaged_copies
  damaged_files)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS topic_keys)
also_with_long_cases(cluster_processes_topic_keys)
troupe_scripts(cluster_processes TIER standard LABELS members SCRIPTS shard_count split_traffic)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS split_command)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS split_effects)
also_with_long_cases(cluster_processes_split_effects)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS split_data)
also_with_long_cases(cluster_processes_split_data)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 1800 NEEDS troupe-bench SCRIPTS
  split_figures)
set_tests_properties(cluster_processes_split_figures PROPERTIES RUN_SERIAL TRUE)
also_with_long_cases(cluster_processes_shard_count cluster_processes_split_command
  cluster_processes_split_traffic)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS
  drain_faults recovery start_stop)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS backup)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS root SCRIPTS
  backup_figures)
set_tests_properties(cluster_processes_backup_figures PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS scheduled_backups)
if(TROUPE_CURL)
  troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS seaweedfs SCRIPTS
    s3_backups)
  troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS backup_fence)
endif()
if(TROUPE_POSTGRESQL)
  troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 NEEDS postgresql SCRIPTS
    promise_restore)
endif()
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS drain)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 1800 SCRIPTS full_stop
  maintenance)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 1800 NEEDS haproxy SCRIPTS
  rolling_restart)
set_tests_properties(cluster_processes_rolling_restart PROPERTIES RUN_SERIAL TRUE)
add_executable(erase_retained_rows erase_retained_rows.cpp)
target_link_libraries(erase_retained_rows PRIVATE troupe_options troupe::shard)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900
  ENVIRONMENT TROUPE_ERASE_RETAINED_ROWS=$<TARGET_FILE:erase_retained_rows>
  SCRIPTS upgrade verify)
also_with_long_cases(cluster_processes_upgrade cluster_processes_verify)
add_executable(edit_shards edit_shards.cpp)
target_link_libraries(edit_shards PRIVATE troupe_options troupe::shard)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900
  ENVIRONMENT TROUPE_EDIT_SHARDS=$<TARGET_FILE:edit_shards>
  SCRIPTS recovery_figures uneven_recovery)
set_tests_properties(cluster_processes_recovery_figures PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS promise_clocks
  long_absence)
# It measures how long clients wait.
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS promise_leaders)
set_tests_properties(cluster_processes_promise_leaders PROPERTIES RUN_SERIAL TRUE)
# It measures how long the loss of a zone interrupts the service.
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS stretched)
set_tests_properties(cluster_processes_stretched PROPERTIES RUN_SERIAL TRUE)
# It runs with the shortest timeouts that are allowed.
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS cut_link)
set_tests_properties(cluster_processes_cut_link PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS placed_data)
also_with_long_cases(cluster_processes_placed_data)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS edge)
also_with_long_cases(cluster_processes_edge)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS addresses)
also_with_long_cases(cluster_processes_addresses)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS tenants)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS placement)
also_with_long_cases(cluster_processes_placement)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS streams)
also_with_long_cases(cluster_processes_streams)
troupe_scripts(cluster_processes TIER standard LABELS members SCRIPTS packet_order unlogged)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS first_message)
troupe_scripts(cluster_processes TIER long LABELS members SCRIPTS message_order pipeline)
also_with_long_cases(cluster_processes_message_order)
set_tests_properties(cluster_processes_message_order_long PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS promise_feed)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS devices)
also_with_long_cases(cluster_processes_devices)
troupe_scripts(cluster_processes TIER standard LABELS members TIMEOUT 900 SCRIPTS sites)
foreach(class Cost CutLink Switchovers)
  string(TOLOWER ${class} name)
  troupe_test(cluster_processes_sites_${name} TIER long LABELS members TIMEOUT 1800
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/sites_figures_test.py ${class})
  set_tests_properties(cluster_processes_sites_${name} PROPERTIES RUN_SERIAL TRUE)
endforeach()
if(TROUPE_CURL)
  troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS backends)
  troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS promise_rights)
endif()
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 900 SCRIPTS promotion)
troupe_scripts(cluster_processes TIER long LABELS members TIMEOUT 1800 SCRIPTS site_faults)
