#include "server/membership/recover_command.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/members/recovery.hpp"
#include "config/cluster_nodes.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/definitions/holds.hpp"
#include "server/backup/separation.hpp"
#include "server/membership/cluster_entry.hpp"
#include "server/membership/superseded_file.hpp"
#include "server/monitoring/cluster_rules.hpp"
#include "server/process/data_directory.hpp"
#include "server/process/exit_codes.hpp"
#include "server/process/user_eyes.hpp"
#include "server/settings/encryption_keys.hpp"
#include "server/settings/options.hpp"
#include "storage/error.hpp"
#include "storage/member_data.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <list>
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

void describe(const cluster::members::remains& x,
              const std::vector<std::filesystem::path>& donors) {
  auto own = x.shards - x.missing.size();
  for (const auto& taken : x.donated)
    own -= taken.size();
  std::printf("This node supplies %zu of %zu shards, and %zu other storing "
              "nodes are in the cluster.\n",
              own, x.shards, x.others);
  for (std::size_t i = 0; i < donors.size(); ++i)
    std::printf("%s supplies %s.\n", donors[i].c_str(),
                x.donated[i].empty() ? "no more recent shard"
                                     : name_shards(x.donated[i]).c_str());
  std::printf(
    "If this node continues alone, this is lost:\n"
    "- every acknowledged message that these replicas did not receive, "
    "because\n"
    "  they were down or partitioned, or in the last moments before the "
    "failure\n"
    "- the data of the other nodes, which can rejoin only with empty "
    "directories\n");
  for (const auto& lost : x.missing)
    std::printf(
      "- all of shard %u, which is missing%s\n", unsigned{lost.number},
      lost.placed_on.empty()
        ? ""
        : fmt::format("; it was placed on {}", fmt::join(lost.placed_on, ", "))
            .c_str());
  std::printf("The last %zu log entries may be on no other node. They are "
              "applied even if they were not acknowledged.\n",
              x.unsettled);
}

/// @throws storage::storage_error  unless the recovery may do without them.
void check_missing_shards(const cluster::members::remains& found,
                          bool is_accepted) {
  std::vector<std::uint16_t> numbers;
  numbers.reserve(found.missing.size());
  for (const auto& lost : found.missing)
    numbers.push_back(lost.number);
  const bool lacks_metadata = !numbers.empty() && numbers.front() == 0;
  if (numbers.empty() || (is_accepted && !lacks_metadata))
    return;
  throw storage::storage_error{
    "nothing was changed, because there is no replica of "
    + name_shards(numbers)
    + " here: copy the data directories of other stopped nodes to this "
      "machine, and name each with --from DIR. If no node has them, restore a "
      "backup"
    + (lacks_metadata ? "; a cluster cannot continue without shard 0"
                      : ", or add --accept-missing-shards to continue without "
                        "their sessions and messages")};
}

/// Returns the format of a directory that `--from` names.
/// @throws storage::storage_error  it is not of another node of this cluster.
storage::data_format read_donor(const std::filesystem::path& directory,
                                const storage::data_format& own) {
  auto format = storage::data_format::read(directory);
  const auto refuse = [&](const std::string& why) {
    return storage::storage_error{directory.string() + ' ' + why
                                  + ": leave it out of --from"};
  };
  if (!format.member || !std::filesystem::is_directory(directory / "log.db")
      || !std::filesystem::is_directory(directory / "state.db"))
    throw refuse("is not the whole data directory of a cluster node");
  const auto ours = read_cluster_id(own.member->cluster);
  const auto theirs = read_cluster_id(format.member->cluster);
  // An interrupted recovery has given this node a new identifier already.
  if (!ours || !theirs || format.shards != own.shards
      || (*ours != *theirs && !cluster::links::supersedes(*ours, *theirs)))
    throw refuse("has the data of another cluster");
  if (format.member->node == own.member->node)
    throw refuse("has the data of this node itself");
  return format;
}

} // namespace

int recover_cluster(const config::settings& from,
                    const recovery_request& request) try {
  const auto own = config::own_cluster_node(from);
  if (!from.cluster.enable || !own)
    throw std::runtime_error{
      "this node is not in a cluster: cluster.enable is false; pass its "
      "configuration file with --config"};
  if (from.cluster.role == config::node_role::edge)
    throw std::runtime_error{"an edge node stores no shard: run this command "
                             "on a storing node"};
  const auto& directory = from.node.data_dir;
  const auto keys = encryption_keys_of(from);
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
      "the cluster was recovered already, as " + name_reporter(by)
      + " has reported: let this node join it with an empty data directory. To "
        "recover from this node instead, first stop that cluster for good, and "
        "delete "
      + directory + "/superseded"};
  auto as = node_options_of(from, {});
  if (as.storage)
    as.storage->keys = keys;
  const shard::node_id self{own->number};
  const std::vector<std::filesystem::path> donors{request.donors.begin(),
                                                  request.donors.end()};
  const auto format = storage::data_format::read(directory);
  auto version = format.cluster_version();
  std::list<data_directory> donor_locks;
  for (const auto& donor : donors) {
    version = std::max(version, read_donor(donor, format).cluster_version());
    donor_locks.emplace_back(donor);
  }
  const auto found = cluster::members::look_at_remains(as, self, donors);
  describe(found, donors);
  check_missing_shards(found, request.accepts_missing_shards);
  if (!request.accepts_loss) {
    std::printf(
      "Nothing was changed. If the others are lost for good, run this "
      "on the node that\nwas up last, with --accept-loss.\n");
    return exit_failure;
  }
  storage::raise_format(directory, version);
  begin_separation(directory);
  part_from_others(directory);
  describe(cluster::members::go_on_alone(as, self, holds_of_record, donors));
  std::printf("%s", separate(as, separation_kind::recovery).text().c_str());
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
