troupe_test_program(backends TIER quick LABELS auth DEPENDS troupe::backends)
troupe_suites(backends formats_test.cpp queue_test.cpp)

if(NOT TROUPE_WITHOUT_CAF AND TROUPE_CURL)
  troupe_scripts(backends TIER standard LABELS auth SCRIPTS http jwt)
  also_with_long_cases(backends_http)
  also_with_long_cases(backends_jwt)
endif()
