find_package(ZLIB REQUIRED)

troupe_test(sql SOURCES
  bounds_test.cpp property_test.cpp statement_test.cpp support.cpp text_test.cpp
  avro_test.cpp json_schema_test.cpp
  DEPENDS troupe::sql ZLIB::ZLIB Threads::Threads LABELS rules)
troupe_knows_paths(support.cpp)
if(TROUPE_PROTOBUF)
  target_sources(sql_test PRIVATE protobuf_test.cpp)
endif()
if(TROUPE_JQ)
  target_sources(sql_test PRIVATE jq_test.cpp)
endif()
