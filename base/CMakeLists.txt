troupe_library(base SOURCES cluster_version.cpp DEPENDS Boost::headers OpenSSL::Crypto
  Threads::Threads)
troupe_batch(troupe_base csv.cpp text_file.cpp time_text.cpp toml.cpp
  whole_file.cpp csv_file.cpp process_limits.cpp cell_meaning.cpp
  background_task.cpp parallel_loop.cpp)
troupe_hot_batch(troupe_base ascii.cpp secrets.cpp url_masks.cpp utf8.cpp)
troupe_hot_batch(troupe_base packed_map.cpp compression.cpp)
find_library(LZ4_LIBRARY lz4 REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)
find_package(simdjson REQUIRED)
target_link_libraries(troupe_base PRIVATE ${LZ4_LIBRARY} ${ZSTD_LIBRARY} simdjson::simdjson)
troupe_fault_switch(troupe_base planted_faults.cpp)
