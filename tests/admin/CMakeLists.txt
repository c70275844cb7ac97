troupe_folder_needs(troupe)

troupe_test_program(admin TIER quick LABELS admin DEPENDS troupe::admin)
troupe_precompile(admin_test actor_test)
troupe_suites(admin api_test.cpp node_replies_test.cpp operations_test.cpp pages_test.cpp
  files_test.cpp stream_limits_test.cpp time_range_test.cpp)

troupe_scripts(admin TIER standard LABELS admin SCRIPTS api_cost api_devices api_publish
  api_reading api_settings api_start_script api_trace cluster_settings ctl_commands ctl http https)
troupe_scripts(admin TIER long LABELS admin SCRIPTS api_accounts api_consumers api_people)
troupe_scripts(admin TIER standard LABELS admin SCRIPTS api_emqx api_lists api_reference)
also_with_long_cases(admin_api_lists)
troupe_test(admin_api_server TIER standard LABELS admin
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/api_test.py)

if(TROUPE_RAFT)
  troupe_scripts(admin TIER long LABELS admin NEEDS cluster SCRIPTS monitor_history)
endif()

if(NOT TROUPE_RAFT)
  set(file_cases OneNode OwnBrokers)
endif()
troupe_test(admin_api_files TIER standard LABELS admin
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/api_files_test.py ${file_cases})
also_with_long_cases(admin_api_files NEEDS cluster)

if(TROUPE_DASHBOARD)
  add_subdirectory(dashboard)
endif()

# Rights, logins and the audit log.
troupe_suites(admin audit_test.cpp rights_test.cpp route_policy_test.cpp)
troupe_scripts(admin TIER standard LABELS admin SCRIPTS api_audit api_rights api_roles)
troupe_scripts(admin TIER long LABELS admin TIMEOUT 900 SCRIPTS audit_chains audit_figures)
set_tests_properties(admin_audit_figures PROPERTIES RUN_SERIAL TRUE)
troupe_scripts(admin TIER standard LABELS admin SCRIPTS operator_logins operator_tenants)
also_with_long_cases(admin_operator_tenants)
troupe_scripts(admin TIER standard LABELS admin SCRIPTS retained_clean)
also_with_long_cases(admin_retained_clean NEEDS cluster)
troupe_scripts(admin TIER standard LABELS admin SCRIPTS previews)
also_with_long_cases(admin_previews admin_api_trace NEEDS cluster)
if(TROUPE_LDAP)
  troupe_scripts(admin TIER long LABELS admin NEEDS ldap SCRIPTS operator_ldap)
endif()
troupe_scripts(admin TIER standard LABELS admin SCRIPTS tenant_routes)
if(TROUPE_CURL)
  troupe_scripts(admin TIER long LABELS admin TIMEOUT 2400 NEEDS root schemathesis SCRIPTS
    api_generated)
endif()

if(TROUPE_CURL)
  troupe_scripts(admin TIER standard LABELS admin SCRIPTS api_backends)
endif()

troupe_suites(admin api_v4_steps_test.cpp)
troupe_scripts(admin TIER standard LABELS admin SCRIPTS api_v4 api_v4_accounts)
if(TROUPE_CURL)
  troupe_scripts(admin TIER standard LABELS admin SCRIPTS api_v4_forwarding)
endif()
if(TROUPE_RAFT)
  also_with_long_cases(admin_api_v4 NEEDS cluster)
endif()
if(TROUPE_CURL)
  troupe_scripts(admin TIER standard LABELS admin SCRIPTS emqx_monitoring open_routes)
  troupe_scripts(admin TIER standard LABELS admin SCRIPTS implied_tls)
  troupe_scripts(admin TIER long LABELS admin TIMEOUT 900 SCRIPTS markers)
  troupe_scripts(admin TIER standard LABELS admin SCRIPTS move_preparation)
  if(TROUPE_RAFT)
    also_with_long_cases(admin_move_preparation NEEDS cluster)
    also_with_long_cases(admin_emqx_monitoring NEEDS cluster promtool)
  endif()
endif()
start_early(admin_api_consumers)
