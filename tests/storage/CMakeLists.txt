add_library(storage_test_support STATIC support/faulty_env.cpp)
target_link_libraries(storage_test_support PUBLIC troupe::storage troupe_rocksdb)
foreach(subject data_format keys log log_faults member_data opening row_files space
    space_guard state state_faults wal_pages wal_tail)
  troupe_test(storage_${subject} SOURCES ${subject}_test.cpp
    DEPENDS storage_test_support LABELS storage)
endforeach()
