#pragma once
// The files of another broker: those that were named, and those that they name.

#include <optional>
#include <string>
#include <vector>

namespace troupe::cli {

struct import_file {
  std::string name;
  std::string text; ///< UTF-8 without a mark; lines end with a line feed
};

/// Files often come from another machine, so that what one calls
/// `/etc/mosquitto/passwd` lies beside it, or beside the one that was named.
class import_files {
public:
  /// @throws std::runtime_error  one cannot be read, or is no text
  explicit import_files(const std::vector<std::string>& names);

  const std::vector<import_file>& named() const { return named_; }

  /// What `by` calls `path`: a file that was named, a neighbour, or the path.
  /// @throws std::runtime_error  it is there and cannot be read
  std::optional<import_file> find(const std::string& path,
                                  const std::string& by) const;

  /// Likewise where it is, also of a directory; `path` itself if it is nowhere.
  std::string place_of(const std::string& path, const std::string& by) const;

  /// @throws std::runtime_error  it cannot be read, or is no text
  static import_file read(const std::string& name);

private:
  std::vector<import_file> named_;
};

} // namespace troupe::cli
