#pragma once
// Copies the directory of a running node, as a kill would leave it.

#include <cstdint>
#include <filesystem>
#include <map>

namespace troupe::test {

/// RocksDB's own threads still flush and compact, so the copy is repeated until
/// no file has changed meanwhile. `to` must be empty.
inline void copy_as_killed(const std::filesystem::path& from,
                           const std::filesystem::path& to) {
  namespace fs = std::filesystem;
  const auto sizes = [&from] {
    std::map<fs::path, std::uintmax_t> found;
    for (const auto& entry : fs::recursive_directory_iterator{from})
      if (entry.is_regular_file())
        found[entry.path()] = entry.file_size();
    return found;
  };
  for (;; fs::remove_all(to)) {
    try {
      const auto before = sizes();
      fs::copy(from, to, fs::copy_options::recursive);
      if (sizes() == before)
        return;
    } catch (const fs::filesystem_error& failure) {
      if (failure.code() != std::errc::no_such_file_or_directory
          || !fs::exists(from))
        throw;
    }
  }
}

} // namespace troupe::test
