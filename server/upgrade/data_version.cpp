#include "server/upgrade/data_version.hpp"

#include "actors/node.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "server/monitoring/log.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"

namespace troupe::server {

void check_max_version(const config::settings& settings) {
  const auto& directory = settings.node.data_dir;
  const auto limit = settings.cluster.max_version;
  if (limit == 0 || !settings.storage.enable
      || !storage::data_format::exists(directory))
    return;
  const auto found = storage::data_format::read(directory).cluster_version();
  if (found > limit)
    throw storage::storage_error{
      directory + " has data of cluster version " + std::to_string(found)
      + ", but cluster.max_version is " + std::to_string(limit)
      + ": remove that setting. To go back after a finalized upgrade, restore "
        "a backup from before it"};
}

void upgrade_single_node(actors::node& node, log_writer& log) {
  const auto& options = node.options();
  const auto warn = [&](const std::string& why) {
    log.warning("version", "the node cannot move to cluster version "
                             + std::to_string(options.max_version)
                             + ", and tries again at its next start: " + why);
  };
  try {
    if (options.storage)
      storage::raise_format(options.storage->directory, options.max_version);
  } catch (const storage::storage_error& failure) {
    return warn(failure.what());
  }
  if (!actors::raise_version_alone(node, options.max_version))
    warn("its shards did not log the version in time");
}

} // namespace troupe::server
