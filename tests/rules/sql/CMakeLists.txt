find_package(ZLIB REQUIRED)

troupe_test_program(rules_sql TIER quick LABELS sql rules DEPENDS troupe::sql ZLIB::ZLIB
  Threads::Threads)
set(optional)
if(TROUPE_PROTOBUF)
  list(APPEND optional protobuf_test.cpp)
endif()
if(TROUPE_JQ)
  list(APPEND optional jq_test.cpp)
endif()
troupe_suites(rules_sql support.cpp avro_test.cpp bounds_test.cpp json_schema_test.cpp
  long_numbers_test.cpp message_check_test.cpp property_test.cpp
  statement_test.cpp text_test.cpp ${optional})
troupe_needs(rules_sql_json_schema json_schema_suite)
