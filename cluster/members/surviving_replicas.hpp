#pragma once
// Gathers all shards in one data directory from the directories of several
// stopped members.

#include "actors/shards/backup/offline_shards.hpp"
#include "shard/log/members.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::cluster::members {

/// Chooses for each shard the replica whose log is the most up to date, as a
/// Raft election would. All calls block on the disk and throw
/// `storage::storage_error` or `shard::record_error`.
class surviving_replicas {
public:
  struct choice {
    /// An index into the donors; nullopt: the node's own replica.
    std::optional<std::size_t> donor;
    std::size_t unapplied = 0; ///< entries of its log that its rows lack
  };

  /// @param own     the options of the node that will have all shards.
  /// @param donors  directories of other members. Their shards do not change.
  surviving_replicas(const actors::node_options& own,
                     const std::vector<std::filesystem::path>& donors);

  /// By shard; nullopt if no directory has a replica of it.
  const std::vector<std::optional<choice>>& choices() const noexcept {
    return choices_;
  }
  /// The directory with the chosen replica, or the node's own if there is none.
  actors::offline_shards& directory_of(std::uint16_t number);

  /// Copies the chosen replicas to the node's own directory, and makes `self`
  /// the only voter of each log. A shard without a replica begins empty. This
  /// may be repeated after a crash. Nothing else may be called afterwards.
  void gather(shard::node_id self);

private:
  void copy_rows(std::uint16_t number, actors::offline_shards& from);
  void create_empty(std::uint16_t number, const shard::log_start& start);

  actors::offline_shards own_;
  std::vector<std::unique_ptr<actors::offline_shards>> donors_;
  std::vector<std::optional<choice>> choices_;
};

} // namespace troupe::cluster::members
