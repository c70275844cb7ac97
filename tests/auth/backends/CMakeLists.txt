troupe_folder_needs(troupe)

troupe_test_program(backends TIER quick LABELS auth DEPENDS troupe::backends)
troupe_suites(backends drivers_test.cpp formats_test.cpp queue_test.cpp)

if(NOT TROUPE_WITHOUT_CAF AND TROUPE_CURL)
  troupe_scripts(backends TIER standard LABELS backends SCRIPTS http)
  troupe_scripts(backends TIER standard LABELS backends NEEDS jwt SCRIPTS jwt)
  also_with_long_cases(backends_http)
  also_with_long_cases(backends_jwt)
  troupe_scripts(backends TIER standard LABELS backends SCRIPTS lockout sessions)
  also_with_long_cases(backends_lockout backends_sessions NEEDS cluster)
endif()
