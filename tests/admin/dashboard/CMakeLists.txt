troupe_test_program(admin_dashboard TIER quick LABELS dashboard DEPENDS troupe::admin)
troupe_suites(admin_dashboard dashboard_files_test.cpp)

troupe_test(admin_dashboard_texts TIER quick LABELS dashboard TIMEOUT 60 COMMAND
  Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/texts_test.py ${PROJECT_SOURCE_DIR})

# In a browser, with real brokers.
set(scripts served pages changes data devices)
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
  set_tests_properties(admin_dashboard_${script} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
function(cluster_pages_test name tier class)
  troupe_test(admin_dashboard_${name} TIER ${tier} LABELS dashboard TIMEOUT 600
    ENVIRONMENT TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard
    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py ${class})
  set_tests_properties(admin_dashboard_${name} PROPERTIES SKIP_RETURN_CODE 77)
endfunction()
if(TROUPE_RAFT)
  cluster_pages_test(cluster standard HealthyCluster)
  cluster_pages_test(failing_node long FailingNode)
  troupe_scripts(admin_dashboard TIER long LABELS dashboard TIMEOUT 900
    ENVIRONMENT TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard SCRIPTS bank_story)
  set_tests_properties(admin_dashboard_bank_story PROPERTIES SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
endif()
also_with_long_cases(admin_dashboard_data admin_dashboard_served)
# It measures the time to the first paint.
set_tests_properties(admin_dashboard_served_long PROPERTIES RUN_SERIAL TRUE)

troupe_scripts(admin_dashboard TIER long LABELS dashboard TIMEOUT 600
  ENVIRONMENT TROUPE_DASHBOARD_FOLDER=${CMAKE_BINARY_DIR}/dashboard SCRIPTS logins)
set_tests_properties(admin_dashboard_logins PROPERTIES SKIP_RETURN_CODE 77)
