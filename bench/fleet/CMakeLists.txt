add_executable(multiply_fleet main.cpp row_copies.cpp)
target_link_libraries(multiply_fleet PRIVATE troupe_options troupe::shard troupe_rocksdb)
