find_package(simdjson REQUIRED)
find_package(ZLIB REQUIRED)
# These packages have no CMake files.
find_path(PROTOZERO_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)
find_library(UNISTRING_LIBRARY unistring REQUIRED)

troupe_library(sql)
troupe_precompile(troupe_sql library)
target_include_directories(troupe_sql SYSTEM PRIVATE ${PROTOZERO_INCLUDE_DIR})
target_compile_definitions(troupe_sql PRIVATE ZLIB_CONST)
target_link_libraries(troupe_sql PRIVATE troupe::base troupe::protocol OpenSSL::Crypto
  simdjson::simdjson ZLIB::ZLIB troupe_re2 ${UNISTRING_LIBRARY})
troupe_hot_batch(troupe_sql arena.cpp budget.cpp context.cpp convert.cpp
  evaluate_clauses.cpp evaluate_expressions.cpp functions/arrays.cpp functions/base64.cpp
  functions/bits.cpp functions/calendar.cpp functions/call.cpp functions/catalog.cpp
  functions/compression.cpp functions/context.cpp functions/crypto.cpp
  functions/encoding.cpp functions/erlang_term.cpp parse_expressions.cpp path.cpp
  schemas/avro_compile.cpp schemas/avro_read.cpp schemas/avro_write.cpp
  schemas/json_compile.cpp schemas/json_validate.cpp schemas/places.cpp schemas/schema.cpp
  schemas/schema_use.cpp column_use.cpp statement.cpp syntax_error.cpp text_template.cpp
  value.cpp)
troupe_hot_batch(troupe_sql functions/maps.cpp functions/math.cpp functions/regex.cpp
  functions/schemas.cpp functions/search.cpp functions/sparkplug_schema.cpp
  functions/sparkplug.cpp functions/sprintf.cpp functions/text.cpp functions/time.cpp
  functions/types.cpp json_read.cpp json_write.cpp lexer.cpp json_outline.cpp
  long_numbers.cpp message_check.cpp parse_checks.cpp parse_clauses.cpp pattern_search.cpp)
troupe_batch(troupe_sql schemas/json_document.cpp schemas/json_draft3.cpp
  schemas/json_pattern.cpp schemas/proto_text.cpp)

if(TROUPE_PROTOBUF)
  find_library(PROTOBUF_LIBRARY protobuf)
  troupe_require(PROTOBUF PROTOBUF_LIBRARY libprotobuf-dev)
  find_path(PROTOBUF_PARSER_DIR google/protobuf/compiler/parser.h)
  troupe_require(PROTOBUF PROTOBUF_PARSER_DIR libprotoc-dev)
  target_link_libraries(troupe_sql PRIVATE ${PROTOBUF_LIBRARY})
  target_compile_definitions(troupe_sql PRIVATE TROUPE_WITH_PROTOBUF)
  troupe_batch(troupe_sql schemas/protobuf_compile.cpp schemas/protobuf_files.cpp
    schemas/protobuf_read.cpp schemas/protobuf_write.cpp)
endif()

if(TROUPE_JQ)
  find_library(JQ_LIBRARY jq)
  troupe_require(JQ JQ_LIBRARY libjq-dev)
  target_link_libraries(troupe_sql PRIVATE ${JQ_LIBRARY})
  target_compile_definitions(troupe_sql PRIVATE TROUPE_WITH_JQ)
  troupe_batch(troupe_sql jq/channel.cpp jq/child.cpp jq/exact_integers.cpp
    jq/function.cpp jq/process.cpp)
endif()
