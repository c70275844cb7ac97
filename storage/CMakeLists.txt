# The package's own CMake file wants the development packages of everything
# that RocksDB is linked to; the library alone does not.
find_path(ROCKSDB_INCLUDE_DIR rocksdb/db.h REQUIRED)
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)
add_library(troupe_rocksdb INTERFACE)
target_include_directories(troupe_rocksdb SYSTEM INTERFACE
  ${ROCKSDB_INCLUDE_DIR})
target_link_libraries(troupe_rocksdb INTERFACE ${ROCKSDB_LIBRARY})

troupe_library(storage DEPENDS Threads::Threads troupe::base)
troupe_batch(troupe_storage data_format.cpp error.cpp log_store.cpp log_files.cpp
  manifest_seal.cpp member_data.cpp database.cpp reader.cpp row_files.cpp
  disk_probe.cpp space_guard.cpp wal_pages.cpp wal_tail.cpp file_scrub.cpp
  readable_rows.cpp)
troupe_batch(troupe_storage state_store.cpp state_writer.cpp work_meter.cpp encryption/conversion.cpp
  encryption/directory_keys.cpp encryption/encrypted_env.cpp encryption/file_header.cpp
  encryption/key_ring.cpp encryption/stream_file.cpp encryption/torn_logs.cpp
  encryption/cipher.cpp compactor.cpp space_reclaimer.cpp log_salvage.cpp)
troupe_hot_batch(troupe_storage log_record.cpp log_progress.cpp log_writer.cpp segments/segment_files.cpp
  segments/segment_format.cpp segments/segment_index.cpp segments/segment_log.cpp
  segments/segment_heads.cpp)
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)
target_include_directories(troupe_storage SYSTEM PRIVATE ${XXHASH_INCLUDE_DIR})
# Not for those who use the stores: the headers are heavy.
target_link_libraries(troupe_storage PRIVATE troupe_rocksdb)
