#include "base/cluster_version.hpp"

namespace troupe::base {

constinit const cluster_version newest_cluster_version = 13;

} // namespace troupe::base
