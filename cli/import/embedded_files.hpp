#pragma once
// An export of EMQX 5 has the content of certificates, keys and other files in
// place of their paths.

#include "cli/import/hocon.hpp"

#include <filesystem>
#include <string_view>
#include <utility>

namespace troupe::cli {

/// Writes such files at once, because the draft's checks read them. They are
/// removed again unless `keep` is called.
class embedded_files {
public:
  explicit embedded_files(std::filesystem::path directory)
    : directory_(std::move(directory)) {}
  embedded_files(const embedded_files&) = delete;
  embedded_files& operator=(const embedded_files&) = delete;
  ~embedded_files();

  /// Replaces each content below `settings` with the path of its file.
  /// @throws std::filesystem::filesystem_error  one cannot be written
  void extract(hocon_value& settings);

  /// Keeps the files that `text` names.
  void keep(std::string_view text);

private:
  std::filesystem::path directory_;
  std::vector<std::filesystem::path> created_; ///< folders before their files
};

} // namespace troupe::cli
