#pragma once
// A folder in place of the dashboard's files in the program.

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin {

/// Reads each file when it is asked for, so that whoever works on the pages
/// sees a change at once. Blocks on the disk; thread-safe.
class dashboard_folder {
public:
  struct content {
    std::string_view type; ///< as HTTP names it
    std::string text;
  };

  explicit dashboard_folder(std::filesystem::path root)
    : root_(std::move(root)) {}

  /// @param path  as in a URL, decoded; `/` is `index.html`. Only files that
  /// lie
  ///              in the folder itself are served.
  /// @returns nullopt: there is none, it cannot be read, or it is of no kind
  ///          that the dashboard has.
  std::optional<content> read(std::string_view path) const;

private:
  std::filesystem::path root_;
};

} // namespace troupe::admin
