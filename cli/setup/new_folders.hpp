#pragma once
// Folders that appear together and complete, or not at all.

#include <filesystem>
#include <map>
#include <string>
#include <vector>

namespace troupe::cli {

/// Writes folders into a hidden one, and then gives them their names. The
/// caller holds the `base::edit_lock` of the parent directory. All functions
/// throw `std::filesystem::filesystem_error`.
class new_folders {
public:
  /// The contents of files by their names.
  using files = std::map<std::string, std::string>;

  /// Deletes the hidden folder of a process that was killed.
  explicit new_folders(const std::filesystem::path& parent);
  new_folders(const new_folders&) = delete;
  new_folders& operator=(const new_folders&) = delete;
  /// Deletes all new folders unless `keep` was called.
  ~new_folders();

  /// Writes a folder that only its owner may enter.
  void write(const std::string& name, const files& contents);
  /// Moves the folders into the parent directory, in the order of writing.
  /// Never replaces a file, or a folder that has files.
  void publish();
  void keep() { published_.clear(); }

private:
  std::filesystem::path parent_;
  std::filesystem::path hidden_;
  std::vector<std::string> written_;
  std::vector<std::filesystem::path> published_;
};

} // namespace troupe::cli
