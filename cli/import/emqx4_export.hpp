#pragma once
// The file of `emqx_ctl data export`, of EMQX 4.0 to 4.4.

#include "cli/import/import_files.hpp"

#include <boost/json/object.hpp>

#include <functional>

namespace troupe::cli {

bool is_emqx4_export(std::string_view text);

/// Reads a large export, and keeps only the first row of each table of users or
/// ACL rows. @returns nullopt for any other file.
std::optional<std::string> abridged_emqx4_export(const std::string& file);

class emqx4_export {
public:
  /// @param from  may be null; there are no rows then.
  /// @throws std::runtime_error  it is malformed, or of another version
  explicit emqx4_export(const import_file* from);

  /// Empty without an export.
  const std::string& file() const noexcept { return file_; }
  bool is_before_4_3() const noexcept { return is_before_4_3_; }
  /// Of users and ACL rows, this may have only the first.
  std::vector<const boost::json::object*> rows(std::string_view table) const;
  /// Reads all rows, one at a time.
  /// @throws std::runtime_error  one is malformed.
  void
  each_row(std::string_view table,
           const std::function<void(const boost::json::object&)>& visit) const;

private:
  std::string file_;
  bool is_before_4_3_ = false;
  bool is_abridged_ = false;
  boost::json::object tables_;
};

/// Empty if the row lacks it.
std::string cell_of(const boost::json::object& row, std::string_view name);
std::optional<double> number_of(const boost::json::object& row,
                                std::string_view name);

} // namespace troupe::cli
