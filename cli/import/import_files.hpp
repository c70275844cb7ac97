#pragma once
// The files of another broker: those that were named, and those that they name.

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::cli {

struct import_file {
  std::string name;
  std::string text; ///< UTF-8 without a mark; lines end with a line feed

  bool is_blank() const { return text.find_first_not_of(" \t\n") == text.npos; }
};

/// Files often come from another machine, so that what one calls
/// `/etc/mosquitto/passwd` lies beside it, or beside the one that was named.
class import_files {
public:
  /// @throws std::runtime_error  one cannot be read, or is no text
  explicit import_files(const std::vector<std::string>& names);

  /// Without the empty ones.
  const std::vector<import_file>& named() const { return named_; }

  /// What `by` calls `path`: a file that was named, a neighbour, or the path.
  /// The file may be empty.
  /// @throws std::runtime_error  it is there and cannot be read, or another
  ///                             path has led to the same file
  std::optional<import_file> find(const std::string& path,
                                  const std::string& by) const;

  /// Likewise where it is, also of a directory; `path` itself if it is nowhere.
  std::string place_of(const std::string& path, const std::string& by) const;

  /// @throws std::runtime_error  it cannot be read, or is no text
  static import_file read(const std::string& name);

  /// An empty file is accepted only where a configuration refers to it.
  /// @throws std::runtime_error  one was named that `find` never returned
  void refuse_unused_empty_files() const;

private:
  std::optional<import_file> look_for(const std::string& path,
                                      const std::string& by) const;

  std::vector<import_file> named_;
  std::vector<import_file> empty_; ///< also named on the command line
  /// The path that was asked for, by the name of each file that `find`
  /// returned.
  mutable std::map<std::string, std::string> found_;
};

} // namespace troupe::cli
