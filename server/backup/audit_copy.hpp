#pragma once
// Carries the files of the audit log into a backup, and out of it.

#include <filesystem>
#include <system_error>
#include <vector>

namespace troupe::server {

/// Copies the files `audit*.jsonl*` that `to` does not have yet.
/// @returns the new files.
/// @throws std::filesystem::filesystem_error
inline std::vector<std::filesystem::path>
copy_audit_files(const std::filesystem::path& from,
                 const std::filesystem::path& to) {
  namespace fs = std::filesystem;
  std::vector<fs::path> copies;
  for (const auto& entry : fs::directory_iterator{from}) {
    const auto name = entry.path().filename().string();
    if (!name.starts_with("audit") || name.find(".jsonl") == std::string::npos)
      continue;
    std::error_code error;
    if (fs::copy_file(entry.path(), to / name, fs::copy_options::skip_existing,
                      error))
      copies.push_back(to / name);
    // A running broker may have rotated the file meanwhile.
    else if (error && error != std::errc::no_such_file_or_directory)
      throw fs::filesystem_error("cannot copy", entry.path(), error);
  }
  return copies;
}

} // namespace troupe::server
