#pragma once
// Makes the data directory of one node that of the whole cluster.
//
// The caller holds the directory's lock, and has not opened its databases. The
// functions block on the disk. They throw `storage::storage_error` if the data
// is unfit, and another `std::exception` if the request is.

#include "cluster/members/recovery.hpp"
#include "config/cluster_nodes.hpp"
#include "config/load.hpp"
#include "server/backup/separation.hpp"

#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace troupe::server {

struct recovery_options {
  /// Those of `encryption_keys_of`; null if no key file is set.
  std::shared_ptr<const storage::key_ring> keys{};
  /// Data directories of other members, for the shards that this node lacks or
  /// has an older replica of.
  std::vector<std::filesystem::path> donors{};
  /// Shards of which no directory has a replica may begin empty.
  bool accepts_missing_shards = false;
  /// The Wills of the clients that were connected are published this long after
  /// the recovery, unless the clients have returned. With 0, they are published
  /// when the node starts.
  std::chrono::milliseconds will_hold = std::chrono::minutes{10};
  bool promotes_site = false; ///< see `cluster::members::survivor_options`
  /// The donor is this node's own data of a later promotion (ADR 45).
  bool has_own_donor = false;
};

struct recovery_report {
  cluster::members::remains found{};
  cluster::members::alignment_report alignment{};
  separation_report separation{};

  /// Whole lines for the operator, which say what was changed.
  std::string text() const;
};

/// Returns this node's entry in `cluster.nodes`, and throws unless the settings
/// are those of a storing node in a cluster. It needs no lock.
config::cluster_node require_storing_node(const config::settings& from);

/// Returns what a recovery would begin with, and changes nothing.
cluster::members::remains preview_recovery(const config::settings& from,
                                           const recovery_options& options);
/// Throws unless a recovery may do without the missing shards.
void check_missing_shards(const cluster::members::remains& found,
                          bool is_accepted);

/// Recovers the directory. A refusal changes nothing. If the process ends
/// meanwhile, the directory keeps the file `separation_file_name`, no broker
/// starts on it, and the call has to be repeated.
recovery_report recover_directory(const config::settings& from,
                                  const recovery_options& options);

} // namespace troupe::server
