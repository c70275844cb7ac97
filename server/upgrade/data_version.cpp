#include "server/upgrade/data_version.hpp"

#include "actors/node.hpp"
#include "actors/operations/version_steps.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "server/monitoring/log.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"

#include <thread>

namespace troupe::server {

namespace {

bool has_serving_version(const actors::shared_state& node) {
  return actors::read_version_record(node).active
         >= base::oldest_cluster_version;
}

} // namespace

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
        "an earlier backup with the earlier release"};
}

void upgrade_single_node(actors::node& node, log_writer& log) {
  const auto& options = node.options();
  const auto give_up = [&](const std::string& why) {
    if (!has_serving_version(node.shared()))
      throw storage::storage_error{
        "the node cannot serve before its data has cluster version "
        + std::to_string(base::oldest_cluster_version) + ": " + why
        + ". Check the disk, and start the node again"};
    log.warning("version", "the node cannot move to cluster version "
                             + std::to_string(options.max_version)
                             + ", and tries again at its next start: " + why);
  };
  try {
    if (options.storage)
      storage::raise_format(options.storage->directory, options.max_version);
  } catch (const storage::storage_error& failure) {
    return give_up(failure.what());
  }
  if (!actors::raise_version_alone(node, options.max_version))
    give_up("its shards did not log the version in time");
}

void raise_old_cluster(actors::node& node, log_writer& log) {
  auto& shared = node.shared();
  if (has_serving_version(shared))
    return;
  const auto before = actors::read_version_record(shared).active;
  while (!has_serving_version(shared)) {
    if (!shared.cut_off.load()) { // The proposals would only pile up.
      actors::propose_target_version(shared, base::oldest_cluster_version);
      actors::advance_version(shared);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
  log.info("version", "the nodes have raised the cluster from version "
                        + std::to_string(before) + " to "
                        + std::to_string(base::oldest_cluster_version));
}

} // namespace troupe::server
