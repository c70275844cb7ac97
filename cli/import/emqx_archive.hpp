#pragma once
// The archive of `emqx ctl data export` in EMQX 5. It has META.hocon,
// cluster.hocon, and a backup of each table in the folder `mnesia`.

#include "cli/import/mnesia_backup.hpp"

#include <map>
#include <set>

namespace troupe::cli {

/// Keeps only the settings in memory, and reads the file again for each table.
class emqx_archive {
public:
  /// Whether the file begins as gzip or tar does.
  static bool is_archive(const std::string& path);

  /// Checks the whole file.
  /// @throws std::runtime_error  it is damaged, too large, or no such export
  explicit emqx_archive(std::string path);

  const std::string& path() const { return path_; }
  /// The text of cluster.hocon, with the certificates and acl.conf in it.
  const std::string& settings() const { return settings_; }
  /// Whether META.hocon names that security profile.
  bool is_hardened() const { return meta_.contains("hardened"); }
  /// Whether each table has rows, by its name.
  const std::map<std::string, bool>& tables() const { return tables_; }
  bool has_rows(const std::string& table) const {
    return tables_.contains(table) && tables_.at(table);
  }
  /// The namespaces that have settings of their own, such as rules.
  const std::set<std::string>& namespaces() const { return namespaces_; }

  /// Does nothing if the table is missing. See `read_mnesia_backup`.
  /// @throws std::runtime_error  also from `visit`, with the table and the row
  void read(const std::string& table, std::string_view fields,
            const mnesia_visitor& visit) const;

private:
  /// @param visit  gets each file's path below the top folder, and returns
  ///               whether to go on.
  void scan(const std::function<bool(const std::string&, const byte_source&)>&
              visit) const;

  std::string path_;
  std::string meta_;
  std::string settings_;
  std::map<std::string, bool> tables_;
  std::set<std::string> namespaces_;
};

} // namespace troupe::cli
