troupe_test_program(config TIER quick LABELS config DEPENDS troupe::config)
troupe_suites(config declarations_test.cpp load_test.cpp problems_test.cpp
  values_test.cpp)

add_executable(config_docs config_docs.cpp)
target_link_libraries(config_docs PRIVATE troupe::config)
