#pragma once
// The files in which a node keeps its own audit entries.

#include "admin/operations/audit_index.hpp"
#include "base/result.hpp"

#include <filesystem>
#include <mutex>
#include <string>

namespace troupe::admin {

/// One file of JSON lines for each kind: `audit.jsonl` for changes, and
/// `audit-KIND.jsonl` beside it for the others. A full file is renamed to
/// `NAME.1`, which replaces the one before. Thread-safe; it waits for the disk.
class audit_files {
public:
  static constexpr std::size_t change_file_max = std::size_t{16}
                                                 << 20;               ///< bytes
  static constexpr std::size_t event_file_max = std::size_t{4} << 20; ///< bytes

  explicit audit_files(std::filesystem::path file_of_changes)
    : file_of_changes_(std::move(file_of_changes)) {}

  /// @returns the lines of the current file; none if it does not exist.
  base::result<std::string> read(audit_kind kind);
  /// @param lines  each ends with a line feed
  base::result<void> append(audit_kind kind, const std::string& lines);

private:
  std::filesystem::path path_of(audit_kind kind) const;

  const std::filesystem::path file_of_changes_;
  std::mutex mutex_;
  /// Whether a crash or a failed write may have left half a line at the end of
  /// the file. Guarded by mutex_.
  std::array<bool, audit_kind_names.size()> is_torn_{};
};

} // namespace troupe::admin
