#pragma once
// Finds a client for a call that does not show its backlog.

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "admin/operations/clients/clients.hpp"
#include "base/features/backlog_inspection.hpp"

#include <string>
#include <utility>

namespace troupe::admin {

inline ops::show_client client_lookup(actors::node& node, std::string id,
                                      std::string tenant = {}) {
  // An older node would refuse the last field.
  return {
    std::move(id), std::move(tenant),
    actors::has_feature(node.shared(), base::features::backlog_inspection)};
}

} // namespace troupe::admin
