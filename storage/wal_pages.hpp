#pragma once
// What the operating system keeps of a write-ahead log. Inside storage/ only.

#include <cstdint>
#include <filesystem>

namespace troupe::storage {

class database;

/// Takes what is synced of a database's write-ahead log out of the page cache.
/// Only a start reads it. Left there it pushes out the sorted files, and each
/// write needs memory that nobody has touched for long: a virtual machine has
/// to get that from its host first. For the thread that writes the database.
class wal_pages {
public:
  wal_pages(const database& of, std::filesystem::path directory);

  /// So many more bytes of the log are on the disk, and all before them.
  void synced(std::uint64_t bytes);

private:
  const database& db_;
  std::filesystem::path directory_;
  std::uint64_t cached_ = 0; ///< bytes, since pages were given back last
};

} // namespace troupe::storage
