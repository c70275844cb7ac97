#pragma once
// The files in which a node keeps its own latest audit entries.

#include "admin/operations/audit/audit_entry.hpp"
#include "admin/operations/worker_pool.hpp"
#include "base/result.hpp"

#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace troupe::storage {
class key_ring;
} // namespace troupe::storage

namespace troupe::admin {

using audit_line_handler = std::function<void(std::string_view line)>;
using audit_error_handler = std::function<void(const std::string& message)>;

/// Reads a plain or encrypted file. A crash may have left damaged lines.
/// @param keys  may be null.
base::result<void> read_audit_file(const std::filesystem::path& file,
                                   const storage::key_ring* keys,
                                   const audit_line_handler& on_line);

/// Files of JSON lines: `audit.jsonl` for changes, and `audit-NAME.jsonl` for
/// each other `audit_entry::file`. A full file is renamed to `*.jsonl.1`, which
/// replaces the one before. They are written on a thread of their own, so a
/// hanging disk does not stop the replication. Thread-safe after `open`.
class audit_files {
public:
  explicit audit_files(std::filesystem::path directory)
    : directory_(std::move(directory)) {}

  /// @param keys  null: the node is not encrypted.
  void open(std::shared_ptr<const storage::key_ring> keys,
            audit_error_handler on_error);
  /// With keys, encrypts the plain files, and all new ones from now on. It
  /// waits for the disk.
  void begin_encrypting();
  /// Writes all lines, and ends the thread.
  void close();

  /// It waits for the disk.
  void read(const audit_line_handler& on_line) const;
  /// Keeps a line for the next `flush`, unless too many wait for that file.
  void add(std::string_view name, std::string_view line);
  /// The result is ready when the lines that were added so far are written.
  std::shared_future<void> flush();

private:
  void write_waiting();

  const std::filesystem::path directory_;
  std::shared_ptr<const storage::key_ring> keys_;
  audit_error_handler on_error_;

  std::mutex disk_mutex_; ///< guards the files and `encrypts_`
  bool encrypts_ = false;

  std::mutex mutex_; ///< guards the members below, except the writer
  std::map<std::string, std::string> waiting_; ///< lines, by the file's name
  bool is_scheduled_ = false;                  ///< A task will take `waiting_`.
  std::shared_future<void> last_write_;
  worker_pool writer_{1, 4};
};

} // namespace troupe::admin
