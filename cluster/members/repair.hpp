#pragma once
// Makes a damaged data directory one that its peers can complete (ADR 71).

#include "base/cluster_version.hpp"

#include <cstdint>
#include <filesystem>

namespace rocksdb {
class Env;
}

namespace troupe::cluster::members {

/// A file in the folder that says in one line what the replicas lack. It does
/// not exist if they lack nothing.
inline constexpr auto missing_file_name = "missing";

struct repair_options {
  std::filesystem::path directory;
  std::filesystem::path folder; ///< gets the damaged databases
  std::uint16_t shards = 0;
  base::cluster_version version = 0; ///< that the directory requires
  rocksdb::Env* env = nullptr;       ///< null: the system's
  std::uint64_t boot = 0;            ///< see `storage::log_store_options`
  /// False: damage that does not keep the state from opening is left in it.
  bool verifies_state = true;
};

/// Sets the log aside, and writes a new one from its intact parts. The state is
/// set aside too if it is damaged, or if the log no longer leads to it. After a
/// crash, a second call with the same folder finishes the work.
/// @throws storage::storage_error, std::filesystem::filesystem_error
void repair_directory(const repair_options& options);

} // namespace troupe::cluster::members
