find_package(OpenSSL 3.0 REQUIRED)
find_package(simdjson REQUIRED)
find_library(UNISTRING_LIBRARY unistring REQUIRED)

troupe_library(sql SOURCES
  arena.cpp
  context.cpp
  json_read.cpp
  json_write.cpp
  path.cpp
  syntax_error.cpp
  text_template.cpp
  value.cpp)
target_link_libraries(troupe_sql PRIVATE troupe::protocol OpenSSL::Crypto
  simdjson::simdjson ${UNISTRING_LIBRARY})
