#pragma once
// Keeps the schedule of a cluster that a recovery or promotion has replaced out
// of the place that it shares with its successor (ADR 42).

#include "base/result.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

/// The folder on a disk or in a bucket that a schedule fills. Calls block.
class backup_place {
public:
  virtual ~backup_place() = default;
  virtual std::string address() const = 0;
  /// Returns the names of the files that begin with `prefix`.
  virtual base::result<std::vector<std::string>>
  list(const std::string& prefix) = 0;
  virtual base::result<void> put(const std::string& name,
                                 const std::string& content) = 0;
  /// @returns false if the backup is known not to have been there.
  virtual base::result<bool> delete_backup(const std::string& name) = 0;
};

/// A *fence* is a file whose name has the beginning of a recovered cluster.
/// Fences are only added, so they need no conditional write, and a slow writer
/// cannot undo a newer one. The error of a superseded cluster is `forbidden`.
class backup_fence {
public:
  static std::string name_of(std::uint64_t beginning);
  /// Returns 0 unless `name` is that of a fence.
  static std::uint64_t beginning_in(std::string_view name);

  /// @param beginning  of this cluster; 0 on a single node.
  /// @param has_ancestors  whether there may be a cluster to keep out.
  backup_fence(backup_place& place, std::uint64_t beginning, bool has_ancestors)
    : place_(place),
      beginning_(beginning),
      has_ancestors_(has_ancestors) {}

  /// Fails if this cluster is superseded, and otherwise stores its fence.
  base::result<void> check();
  /// Lets `write` make the backup `name`. Success means that it was complete
  /// before a superseding fence existed, so it may replace an older backup.
  /// Only such a fence makes it delete the new backup.
  base::result<void> add(const std::string& name,
                         const std::function<base::result<void>()>& write);
  /// Deletes a backup that retention has discarded. See `delete_backup`.
  base::result<bool> prune(const std::string& name);

private:
  backup_place& place_;
  const std::uint64_t beginning_;
  const bool has_ancestors_;
};

/// A complete backup that a restore can choose.
struct listed_backup {
  std::string address{};
  std::uint64_t beginning = 0; ///< 0: unknown, or a single node's
  std::string site{};
  bool is_superseded = false;
};

/// Puts the newest backups of each folder first. Whatever the clocks said, a
/// superseded cluster's backups follow those of its successors.
/// @param fences  the beginnings in the names of the fences.
void order_backups(std::vector<listed_backup>& backups,
                   const std::vector<std::uint64_t>& fences);

/// It grows by 1 with each recovery, from a random start and modulo 256.
unsigned generation_in(std::uint64_t beginning) noexcept;

} // namespace troupe::server
