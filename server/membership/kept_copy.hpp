#pragma once
// The data that a node has set aside for a promotion in its site. It can be
// promoted itself until every shard has its replicas again (ADR 45).
//
// The functions throw `std::filesystem::filesystem_error` and
// `storage::storage_error`.

#include "cluster/members/node_list.hpp"

#include <cstdint>
#include <filesystem>
#include <optional>

namespace troupe::server {

/// The cluster and the member list of a member's data.
struct stored_membership {
  cluster::links::cluster_id id{};
  cluster::members::node_list nodes{}; ///< empty if it has saved none
};
stored_membership read_membership(const std::filesystem::path& folder);

struct kept_copy {
  std::int64_t set_aside_ms = 0;
  std::filesystem::path folder{};
  cluster::links::cluster_id promoted{}; ///< the latest that this node has met
};

/// Returns nothing if no copy is kept, or its folder has no data.
std::optional<kept_copy> read_kept_copy(const std::filesystem::path& directory);
/// Keeps the data that is set aside at `now_ms`, unless a copy is kept already.
void keep_copy(const std::filesystem::path& directory, std::int64_t now_ms,
               const cluster::links::cluster_id& promoted);
/// The folder stays, but it can no longer be promoted.
void give_up_kept_copy(const std::filesystem::path& directory);

/// Moves the directory's data to `later`, and the kept copy back in its place.
/// It does nothing without a copy, and may be repeated after a crash.
void bring_back_kept_copy(const std::filesystem::path& directory,
                          const std::filesystem::path& later);

} // namespace troupe::server
