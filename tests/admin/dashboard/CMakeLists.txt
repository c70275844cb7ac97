troupe_test_program(admin_dashboard TIER quick LABELS dashboard DEPENDS troupe::admin)
troupe_suites(admin_dashboard dashboard_files_test.cpp)

troupe_folder_needs()
troupe_test(admin_dashboard_texts TIER quick LABELS dashboard TIMEOUT 60 COMMAND
  Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/texts_test.py ${PROJECT_SOURCE_DIR})
troupe_scripts(admin_dashboard TIER standard LABELS dashboard NEEDS troupe typescript SCRIPTS types)

# In a browser, with real brokers.
troupe_folder_needs(troupe browser)
set(scripts served pages changes data home)
if(TROUPE_RAFT)
  list(APPEND scripts nodes)
endif()
if(TROUPE_POSTGRESQL AND TROUPE_KAFKA)
  list(APPEND scripts story)
endif()
if(TROUPE_CURL)
  list(APPEND scripts backends)
endif()
foreach(script ${scripts})
  troupe_scripts(admin_dashboard TIER standard LABELS dashboard TIMEOUT 600
    ENVIRONMENT TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard SCRIPTS ${script})
endforeach()
function(pages_test name tier script class)
  troupe_test(admin_dashboard_${name} TIER ${tier} LABELS dashboard TIMEOUT 600 ${ARGN}
    ENVIRONMENT TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py ${class})
endfunction()
pages_test(devices standard devices DailyWork)
pages_test(device_forms long devices FormsAndRoles)
pages_test(approvals long approvals SecondPersonAndBranch)
pages_test(streams standard streams Streams)
pages_test(audit long audit AuditSearch)
if(TROUPE_RAFT)
  troupe_needs(admin_dashboard_nodes cluster)
  pages_test(cluster standard cluster HealthyCluster NEEDS cluster)
  pages_test(sites long sites TwoSites NEEDS cluster)
  pages_test(failing_node long cluster FailingNode NEEDS cluster)
  pages_test(bank_story long bank_story FirstDay NEEDS cluster)
  set_property(TEST admin_dashboard_bank_story APPEND PROPERTY ENVIRONMENT TROUPE_TEST_OUTLETS=24)
  pages_test(questions long questions TwoQuestions NEEDS cluster)
  pages_test(bank_story_full chaos bank_story FirstDay NEEDS cluster)
endif()
also_with_long_cases(admin_dashboard_data admin_dashboard_served)
if(TROUPE_POSTGRESQL AND TROUPE_KAFKA)
  troupe_needs(admin_dashboard_story kafka postgresql WANTS librdkafka)
  also_with_long_cases(admin_dashboard_story)
endif()
# It measures the time to the first paint.
set_tests_properties(admin_dashboard_served_long PROPERTIES RUN_SERIAL TRUE)

troupe_scripts(admin_dashboard TIER long LABELS dashboard TIMEOUT 600 ENVIRONMENT
  TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard NEEDS ldap oathtool SCRIPTS logins)
