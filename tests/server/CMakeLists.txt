troupe_folder_needs(troupe)

troupe_test_program(server TIER quick LABELS server DEPENDS troupe::admin)
if(TROUPE_RAFT)
  set(optional cluster_rules_test.cpp content_faults_test.cpp node_discovery_test.cpp
    rejoin_file_test.cpp)
endif()
troupe_suites(server health_rules_test.cpp new_life_test.cpp options_test.cpp
  service_manager_test.cpp shared_rules_test.cpp placement_checks_test.cpp
  backup_schedule_test.cpp site_monitoring_test.cpp shard_layout_test.cpp
  split_checks_test.cpp ${optional})
troupe_test_program(drain TIER quick LABELS server DEPENDS troupe::server)
troupe_suites(drain drain_policy_test.cpp drain_progress_test.cpp)
troupe_test_program(upgrade TIER quick LABELS server DEPENDS troupe::server)
troupe_suites(upgrade upgrade_policy_test.cpp verification_report_test.cpp)

troupe_scripts(server TIER standard LABELS server SCRIPTS access alarms client_news
  client_attributes faults latency limits listeners log long_work overload process proxy reconnect
  service session_owner taken_addresses takeover tls trace waiting_publish websocket wildcard_filters)
troupe_scripts(server TIER long LABELS server SCRIPTS forwarded lenient)
troupe_scripts(server TIER standard LABELS server SCRIPTS mass_expiry)
also_with_long_cases(server_mass_expiry NEEDS cluster)
troupe_scripts(server TIER standard LABELS server NEEDS root SCRIPTS space_returns)
troupe_scripts(server TIER long LABELS server NEEDS root SCRIPTS disk_full)
troupe_scripts(server TIER standard LABELS server TIMEOUT 900 SCRIPTS quotas)
also_with_long_cases(server_latency NEEDS cluster)
also_with_long_cases(server_quotas server_space_returns server_listeners)
troupe_scripts(server TIER standard LABELS server WANTS root SCRIPTS dials files)
# `./dev sm` runs the tests with this label in the build against OpenSSL 4.
troupe_scripts(server TIER standard LABELS server sm NEEDS troupe-bench SCRIPTS national_tls)
troupe_scripts(server TIER standard LABELS server SCRIPTS forgotten_enable tenants)
troupe_scripts(server TIER standard LABELS server NEEDS cluster SCRIPTS certificates)
if(TROUPE_CURL)
  troupe_scripts(server TIER standard LABELS server NEEDS cryptography SCRIPTS revocation_lists)
  if(TROUPE_RAFT)
    also_with_long_cases(server_revocation_lists NEEDS cluster)
  endif()
endif()
troupe_scripts(server TIER standard LABELS server SCRIPTS head_office twin_tenants)
also_with_long_cases(server_twin_tenants)
set_tests_properties(server_twin_tenants_long PROPERTIES TIMEOUT 1800)
troupe_scripts(server TIER long LABELS server WANTS cluster SCRIPTS deliveries)
troupe_scripts(server TIER standard LABELS server SCRIPTS copies rewrite)
also_with_long_cases(server_copies server_rewrite NEEDS cluster)
troupe_scripts(server TIER standard LABELS server SCRIPTS fleet_lockout reused_identifiers)
also_with_long_cases(server_fleet_lockout server_reused_identifiers NEEDS cluster)
troupe_scripts(server TIER standard LABELS server SCRIPTS retained_search)
also_with_long_cases(server_retained_search NEEDS cluster)
troupe_scripts(server TIER standard LABELS server SCRIPTS streams stored_times)
troupe_scripts(server TIER long LABELS server SCRIPTS owed_messages)
troupe_scripts(server TIER long LABELS server TIMEOUT 3600 SCRIPTS stream_figures)
set_tests_properties(server_stream_figures PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(server TIER standard LABELS server SCRIPTS scheduled_backups)
if(TROUPE_CURL)
  troupe_scripts(server TIER long LABELS server TIMEOUT 600 NEEDS seaweedfs SCRIPTS
    s3_backups)
  also_with_long_cases(server_s3_backups)
  troupe_scripts(server TIER standard LABELS server SCRIPTS s3_dialects)
  also_with_long_cases(server_s3_dialects)
endif()
# Moves gigabytes.
troupe_scripts(server TIER long LABELS server TIMEOUT 900 SCRIPTS access_scale large)
# Limits of a listener, retained and live messages, locks: reactors share them.
also_with_four_reactors(server_access server_faults server_listeners)
also_with_long_cases(server_access server_faults server_tls)
set_tests_properties(server_access_long server_faults_long server_tls_long
  PROPERTIES RUN_SERIAL TRUE)
set_property(TEST server_tls APPEND PROPERTY LABELS sm)
start_early(server_access server_alarms server_disk_full server_tenants server_tls)
