#include "server/membership/recover_command.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/members/recovery.hpp"
#include "config/cluster_nodes.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "server/membership/cluster_entry.hpp"
#include "server/membership/superseded_file.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/user_eyes.hpp"
#include "server/settings/options.hpp"
#include "storage/error.hpp"
#include "storage/member_data.hpp"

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
  const auto old = read_cluster_id(format.member->cluster);
  if (!old)
    throw storage::storage_error{
      directory + "/format contains no cluster identifier: restore that file"};
  format.member->cluster = cluster::links::to_string(
    cluster::links::recovered_from(*old, std::random_device{}()));
  format.member->voters = 1;
  format.write(directory);
}

/// Rules and dead-letter queues subscribe when their records are written.
std::vector<shard::hold_command>
holds_of_record(const std::string& key, const shard::shared_record& record) {
  if (const auto rule = rules::sinks::rule_in_record(key, record.value))
    return rules::sinks::holds_between({}, *rule);
  return rules::sinks::dead_letter_store::holds_of_record(key);
}

void describe(const cluster::members::alignment_report& repaired) {
  std::printf(
    "The shards were aligned: %zu outboxes, %zu missing and %zu orphaned "
    "subscriptions,\n%zu QoS 2 states and %zu exclusive filters were "
    "repaired.\n",
    repaired.outboxes, repaired.filters_added, repaired.filters_removed,
    repaired.qos2_states, repaired.exclusive_filters);
}

void describe(const cluster::members::remains& x) {
  std::printf(
    "This node has %zu of %zu shards, and %zu other nodes are in the cluster.\n"
    "If it continues alone, this is lost:\n"
    "- every acknowledged message that this node did not receive, because it\n"
    "  was down or partitioned, or in the last moments before the failure\n"
    "- the data of the other nodes, which can rejoin only with empty "
    "directories\n"
    "The last %zu log entries may be on no other node. They are applied even "
    "if they were not acknowledged.\n",
    x.shards - x.empty, x.shards, x.others, x.unsettled);
}

} // namespace

int recover_cluster(const config::settings& from, bool accepts_loss) try {
  const auto own = config::own_cluster_node(from);
  if (!from.cluster.enable || !own)
    throw std::runtime_error{
      "this node is not in a cluster: cluster.enable is false; pass its "
      "configuration file with --config"};
  const auto& directory = from.node.data_dir;
  const user_eyes as_broker{directory};  // whose files they stay
  storage::data_format::read(directory); // the lock would make a wrong name one
  const data_directory lock{directory};
  if (storage::owner_of(directory, from.shards.count,
                        {{}, from.cluster.name, own->number, 0, 0})
      != storage::data_owner::a_member)
    throw storage::storage_error{
      directory + " holds no cluster data: choose a node that has some"};
  if (const auto by = read_superseded(directory); !by.empty())
    throw std::runtime_error{
      "the cluster was recovered already, as node " + by
      + " has reported: let this node join it with an empty data directory. To "
        "recover from this node instead, first stop that cluster for good, and "
        "delete "
      + directory + "/superseded"};
  const auto as = node_options_of(from, {});
  const shard::node_id self{own->number};
  const auto found = cluster::members::look_at_remains(as, self);
  describe(found);
  if (found.empty != 0)
    throw storage::storage_error{
      "this node had not received all shards yet: choose another node"};
  if (!accepts_loss) {
    std::printf(
      "Nothing was changed. If the others are lost for good, run this "
      "on the node that\nwas up last, with --accept-loss.\n");
    return exit_failure;
  }
  part_from_others(directory);
  describe(cluster::members::go_on_alone(as, self, holds_of_record));
  std::printf(
    "This node is the whole cluster now. Start it, and add others with "
    "troupe ctl cluster join.\nLost nodes that return with their data stop "
    "serving as soon as they reach this node.\n");
  return exit_success;
} catch (const storage::storage_error& e) {
  std::fprintf(stderr, "troupe: %s\n", e.what());
  return exit_storage;
} catch (const std::exception& e) {
  std::fprintf(stderr, "troupe: %s\n", e.what());
  return exit_failure;
}

} // namespace troupe::server
