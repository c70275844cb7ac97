#pragma once
// `troupe ctl cluster recover`.

#include "config/load.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace troupe::server {

struct recovery_request {
  /// Data directories of other members, for the shards that this node lacks or
  /// has an older replica of.
  std::vector<std::string> donors;
  bool accepts_loss = false;
  /// Shards of which no directory has a replica may begin empty.
  bool accepts_missing_shards = false;
  std::chrono::milliseconds will_hold{0}; ///< see `recovery_options`
};

/// Says what a node that does not run has of a cluster whose majority is lost,
/// and, if the request accepts the loss, makes it the whole cluster.
/// @returns the exit code; everything is told.
int recover_cluster(const config::settings& from,
                    const recovery_request& request);

} // namespace troupe::server
