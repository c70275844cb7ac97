troupe_test_program(base TIER quick LABELS base DEPENDS troupe::base troupe::protocol)
troupe_suites(base toml_test.cpp text_file_test.cpp token_bucket_test.cpp
  wall_time_test.cpp process_limits_test.cpp background_task_test.cpp
  packed_map_test.cpp compression_test.cpp)
