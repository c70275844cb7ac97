#pragma once
// The files of another broker: those that were named, and those that they name.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cli {

class emqx_archive;

struct import_file {
  std::string name;
  std::string text; ///< UTF-8 without a mark; lines end with a line feed
  /// Its path in the broker's container; may be empty.
  std::string mounted_as{};
  bool is_abridged = false; ///< `text` is from `abridged_emqx4_export`.

  /// The name that the broker knows, without a directory.
  std::string own_name() const;
  bool is_blank() const { return text.find_first_not_of(" \t\n") == text.npos; }
};

/// Removes the first line from `rest`, and returns it without outer blanks.
std::string_view take_trimmed_line(std::string_view& rest);

/// Files often come from another machine, so that what one calls
/// `/etc/mosquitto/passwd` lies beside it, or beside the one that was named.
class import_files {
public:
  /// @param encoding  of the files that are not UTF-8; may be empty
  /// @throws std::runtime_error  one cannot be read, or is no text
  import_files(const std::vector<std::string>& names, std::string encoding);

  /// Without the empty ones.
  const std::vector<import_file>& named() const { return named_; }

  /// The export of EMQX 5 that was named, or null. `named` has its
  /// cluster.hocon.
  const emqx_archive* archive() const { return archive_.get(); }

  bool has_named(const std::string& own_name) const;

  // A relative path in EMQX's container begins in /opt/emqx.

  /// @param source  on this machine; empty if the files cannot be seen.
  void mount(const std::string& target, const std::string& source);
  /// `find` returns `file` if nothing is mounted at `path` or found for it.
  void assume(const std::string& path, import_file file);
  /// Adds a mounted or assumed file to the named ones, unless they have one of
  /// its name. This invalidates references to them.
  void name_mounted(const std::string& path);

  /// What `by` calls `path`: a file that was named, a neighbour, or the path.
  /// The file may be empty.
  /// @throws std::runtime_error  it is there and cannot be read, or another
  ///                             path has led to the same file
  std::optional<import_file> find(const std::string& path,
                                  const std::string& by) const;

  /// Likewise where it is, also of a directory; `path` itself if it is nowhere.
  std::string place_of(const std::string& path, const std::string& by) const;

  /// The path that `place_of` was asked for, by each of its results.
  const std::map<std::string, std::string>& places() const { return places_; }

  /// @throws std::runtime_error  it cannot be read, or is no text
  import_file read(const std::string& name) const;

  /// An empty file is accepted only where a configuration refers to it.
  /// @throws std::runtime_error  one was named that `find` never returned
  void refuse_unused_empty_files() const;

private:
  import_file open_archive(const std::string& name);
  std::string locate(const std::string& path, const std::string& by) const;
  /// @returns nullopt if no mount has the path.
  std::optional<std::string> on_host(const std::string& path) const;
  std::optional<import_file> mounted_file(const std::string& path) const;
  std::optional<import_file> assumed_file(const std::string& path) const;
  std::optional<import_file> look_for(const std::string& path,
                                      const std::string& by) const;

  std::string encoding_;
  // Both are by the path in the container.
  std::map<std::string, std::string> mounts_;
  std::map<std::string, import_file> assumed_;
  std::shared_ptr<const emqx_archive> archive_;
  std::vector<import_file> named_;
  std::vector<import_file> empty_; ///< also named on the command line
  /// The path that was asked for, by the name of each file that `find`
  /// returned.
  mutable std::map<std::string, std::string> found_;
  mutable std::map<std::string, std::string> places_;
};

} // namespace troupe::cli
