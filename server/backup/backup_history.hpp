#pragma once
// The backups that this cluster's schedule has made (ADR 42). Retention deletes
// only what this record names, and never searches a folder or a bucket.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

struct scheduled_backup {
  /// A random part makes each name unique among all clusters.
  static constexpr std::string_view name_prefix = "scheduled-";

  std::string name{};
  std::string node{}; ///< that has made it
  /// `s3://BUCKET/PREFIX`, or else the node's `storage.backup_dir`. It is empty
  /// for the files that an upload has left in that folder.
  std::string place{};
  std::int64_t started_ms = 0; ///< Unix time
  std::uint64_t bytes = 0;     ///< 0 unless its run has succeeded

  bool is_upload() const noexcept { return place.starts_with("s3://"); }
  /// The argument for `troupe restore`.
  std::string location() const { return place + '/' + name; }
};

/// A backup moves from `running` to `kept` or `discarded`, and from `kept` to
/// `discarded`, but never back. Even an outdated copy therefore discards no
/// backup that is kept. Repeating a change has no further effect.
struct backup_history {
  /// In the cluster metadata. A restore or recovery erases the record.
  static constexpr std::string_view record_key = "backup/schedule";
  /// Beyond this number, the oldest discarded backups are forgotten.
  static constexpr std::size_t entries_max = 500;

  std::int64_t since_ms = 0; ///< when the first run began; 0: none has
  std::optional<scheduled_backup> running;
  std::vector<scheduled_backup> kept;      ///< in the order of their success
  std::vector<scheduled_backup> discarded; ///< waiting to be deleted
  std::uint32_t failures = 0;              ///< since the last success
  std::string error;                       ///< of the last of these

  /// An unreadable record gives an empty history, so it deletes nothing.
  static backup_history from_record(std::string_view record);
  std::string to_record() const;

  bool is_running(std::string_view name) const noexcept;
  bool is_kept(std::string_view name) const noexcept;

  void begin(const scheduled_backup& run);
  /// Keeps the backup, and discards all but the newest `keep`. If the run was
  /// abandoned meanwhile, it is discarded instead.
  void succeed(const scheduled_backup& run, std::size_t keep);
  /// @param has_leftovers  whether the run may have left files in its place.
  void fail(const scheduled_backup& run, std::string reason,
            bool has_leftovers);
  /// Gives up the running backup, whose node has stopped or is silent.
  void abandon();
  /// Drops a discarded backup, because its files are gone.
  void forget(const scheduled_backup& backup);

private:
  void discard(const scheduled_backup& backup);
};

} // namespace troupe::server
