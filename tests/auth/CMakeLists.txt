troupe_test_program(auth TIER quick LABELS auth DEPENDS troupe::auth)
troupe_suites(auth acl_chain_test.cpp acl_file_test.cpp acl_random_test.cpp acl_test.cpp
  ban_test.cpp chain_test.cpp decision_cache_test.cpp guard_test.cpp hash_pool_test.cpp
  import_test.cpp logins_test.cpp password_hash_test.cpp scram_test.cpp users_test.cpp
  subject_acl_test.cpp)
troupe_needs(auth_password_hash mosquitto)

if(NOT TROUPE_WITHOUT_CAF)
  add_subdirectory(databases)
endif()
add_subdirectory(backends)
add_subdirectory(hooks)
