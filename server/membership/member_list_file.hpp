#pragma once
// The file in which a node keeps the member list; see `member::list_to_save`.

#include "base/result.hpp"
#include "cluster/members/node_messages.hpp"

#include <filesystem>

namespace troupe::server {

/// Returns an empty list if the file is missing, damaged or of another cluster,
/// because the configured nodes then serve as well.
cluster::members::member_list_copy
read_member_list(const std::filesystem::path& directory,
                 const cluster::links::cluster_id& id);

base::result<void>
write_member_list(const std::filesystem::path& directory,
                  const cluster::links::cluster_id& id,
                  const cluster::members::member_list_copy& list);

} // namespace troupe::server
