#pragma once
// `troupe ctl cluster recover`.

#include "config/load.hpp"

namespace troupe::server {

/// Says what a node that does not run has of a cluster whose majority is lost,
/// and, if `accepts_loss`, makes it the whole cluster.
/// @returns the exit code; everything is told.
int recover_cluster(const config::settings& from, bool accepts_loss);

} // namespace troupe::server
