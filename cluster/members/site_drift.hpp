#pragma once
// How the standby site would serve differently from the active one.

#include "cluster/members/cluster_view.hpp"

#include <string>
#include <vector>

namespace troupe::cluster::members {

/// Returns a clause for each difference. Only running nodes are compared.
std::vector<std::string> find_site_drift(const cluster_view& view);

} // namespace troupe::cluster::members
