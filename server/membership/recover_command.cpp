#include "server/membership/recover_command.hpp"

#include "cluster/members/recovery.hpp"
#include "config/cluster_nodes.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/user_eyes.hpp"
#include "server/settings/options.hpp"
#include "storage/error.hpp"
#include "storage/member_data.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <random>
#include <stdexcept>
#include <string>

namespace troupe::server {

namespace {

/// Before the logs change: whatever a crash leaves, the other nodes and this
/// one refuse each other from now on.
void part_from_others(const std::string& directory) {
  auto format = storage::data_format::read(directory);
  // The second half of the identifier (cluster/links/beginning.hpp).
  auto& id = format.member->cluster;
  std::random_device random;
  const auto half = fmt::format("{:08x}{:08x}", random(), random());
  id.replace(id.size() / 2, std::string::npos, half);
  format.member->voters = 1;
  format.write(directory);
}

void describe(const cluster::members::remains& x) {
  std::printf(
    "This node has %zu of %zu shards, and %zu other nodes are in the cluster.\n"
    "What is lost if it goes on alone:\n"
    "- everything that was acknowledged and that this node had not got: while "
    "it "
    "was\n  down, or cut off, or in the last moments before the others were "
    "lost\n"
    "- what the other nodes have on their disks: they can join again only with "
    "empty\n  directories\n"
    "%zu entries at the end of its logs may be on no other node; they count, "
    "acknowledged or not.\n",
    x.shards - x.empty, x.shards, x.others, x.unsettled);
}

} // namespace

int recover_cluster(const config::settings& from, bool accepts_loss) try {
  const auto own = config::own_cluster_node(from);
  if (!from.cluster.enable || !own)
    throw std::runtime_error{
      "this node is alone: cluster.enable is false; name "
      "its configuration with --config"};
  const auto& directory = from.node.data_dir;
  const user_eyes as_broker{directory};  // whose files they stay
  storage::data_format::read(directory); // the lock would make a wrong name one
  const data_directory lock{directory};
  if (storage::owner_of(directory, from.shards.count,
                        {{}, from.cluster.name, own->number, 0, 0})
      != storage::data_owner::a_member)
    throw storage::storage_error{directory
                                 + " has no data of a cluster: choose a node "
                                   "that has"};
  const auto as = node_options_of(from, {});
  const shard::node_id self{own->number};
  const auto found = cluster::members::look_at_remains(as, self);
  describe(found);
  if (found.empty != 0)
    throw storage::storage_error{
      "this node had not got all shards yet: choose another one"};
  if (!accepts_loss) {
    std::printf(
      "Nothing was changed. If the others are lost for good, run this "
      "on the node that\nwas up last, with --accept-loss.\n");
    return exit_failure;
  }
  part_from_others(directory);
  cluster::members::go_on_alone(as, self);
  std::printf(
    "This node is the whole cluster now. Start it, and add others with "
    "troupe ctl cluster join.\n");
  return exit_success;
} catch (const storage::storage_error& e) {
  std::fprintf(stderr, "troupe: %s\n", e.what());
  return exit_storage;
} catch (const std::exception& e) {
  std::fprintf(stderr, "troupe: %s\n", e.what());
  return exit_failure;
}

} // namespace troupe::server
