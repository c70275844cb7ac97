#include "server/membership/split_checks.hpp"

#include "protocol/topic_keys.hpp"
#include "server/text/table.hpp"
#include "shard/split/split_record.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::server {

namespace {

base::error split_refusal(const std::string& reason) {
  return {base::error_kind::conflict,
          "the shard cannot be split, because " + reason};
}

base::error split_without_node(const std::string& name) {
  return split_refusal(fmt::format(
    "node {} is missing: start it, or run troupe ctl cluster remove {}", name,
    name));
}

} // namespace

base::result<void> check_split_request(std::int64_t shards,
                                       const std::vector<std::string>& keys) {
  if (shards < 2 || shards > shard::split_record::shards_max)
    return base::error{
      base::error_kind::invalid,
      fmt::format("a split cannot make {} shards: choose 2 to {}, such as 16",
                  shards, shard::split_record::shards_max)};
  if (const auto problem = protocol::topic_keys::problem_of(keys);
      !problem.empty())
    return base::error{base::error_kind::invalid,
                       "the topic keys are not valid: " + problem};
  return {};
}

base::result<void>
check_split_members(const cluster::members::cluster_view& view) {
  for (const auto& node : view.nodes) {
    if (!node.here && !node.up)
      return split_without_node(node.name);
    if (node.is_leaving)
      return split_refusal("node " + node.name
                           + " is leaving: wait until it is removed");
    if (!node.is_edge && !node.says.disk.is_usable())
      return split_refusal("the disk of node " + node.name
                           + " is full or stalled: see troupe ctl alarms");
  }
  if (view.sites.phase != cluster::members::switch_phase::none
      || !view.promoted_node.empty())
    return split_refusal("a switchover or promotion is not complete: see "
                         "troupe ctl site status");
  const auto is_steady = [](const auto& group) {
    return group.majority && !group.is_moving()
           && std::all_of(group.replicas.begin(), group.replicas.end(),
                          [](const auto& replica) {
                            return replica.votes && replica.follows;
                          });
  };
  if (!view.is_settled
      || !std::all_of(view.shards.begin(), view.shards.end(), is_steady))
    return split_refusal("its replicas are moving or catching up: see troupe "
                         "ctl cluster status, and try again");
  return {};
}

base::result<void> check_split_readiness(std::span<const split_readiness> all) {
  for (const auto& report : all) {
    if (!report.answered)
      return split_without_node(report.node);
    if (report.runs_backup)
      return split_refusal("node " + report.node
                           + " is writing a backup: wait until it has ended");
    if (report.needed_bytes > report.spare_bytes)
      return split_refusal(fmt::format(
        "node {} needs {} of disk space for it, and has {} beyond "
        "storage.low_space: free some space, or choose fewer shards",
        report.node, print_bytes(report.needed_bytes),
        print_bytes(report.spare_bytes)));
  }
  return {};
}

base::result<void>
check_split_receivers(const std::set<std::string>& parked_actions,
                      const std::set<busy_member>& hung) {
  if (!parked_actions.empty())
    return split_refusal(
      fmt::format("the parked records of the action {} would hold up its other "
                  "records: fix the target, or run troupe ctl rules skip {}",
                  *parked_actions.begin(), *parked_actions.begin()));
  if (hung.empty())
    return {};
  const auto& member = *hung.begin();
  return split_refusal(
    fmt::format("the member {} of {} has left a message unacknowledged for {} "
                "seconds, and would hold up its keys: restart it, or "
                "run troupe ctl clients kick {}",
                member.client_id, member.group, split_member_timeout.count(),
                member.client_id));
}

// The rate is that of docs/concepts/shards.md. A session has about four rows.
std::chrono::seconds estimate_split_pause(const split_contents& contents) {
  constexpr std::uint64_t rows_per_second = 145'000;
  const auto rows = 4 * contents.sessions + contents.retained_messages
                    + contents.delayed_messages + contents.devices;
  return std::chrono::seconds{1 + rows / rows_per_second};
}

std::vector<std::string> changes_by_split(const split_contents& contents,
                                          std::size_t shards,
                                          std::uint64_t receipts_max) {
  std::vector<std::string> changes;
  if (contents.streams != 0)
    changes.emplace_back("each stream keeps its messages, and its size limit "
                         "applies to all shards together");
  if (contents.groups != 0)
    changes.emplace_back(
      "a shared group gets its backlog before any newer message, or with a "
      "hashing strategy before the newer messages of the same key");
  if (contents.actions != 0) {
    changes.emplace_back(
      "an action sends its backlog before any newer message, so a record of "
      "that backlog that fails holds up the newer ones");
    changes.emplace_back("the shards divide the 16,000 destinations and topics "
                         "that an action can park");
  }
  changes.push_back(fmt::format(
    "each shard has room for {} of a tenant's new receipts and idempotency "
    "keys, which also limits a single topic (devices.max_receipts)",
    (receipts_max + shards - 1) / shards));
  changes.emplace_back(
    "a session's backlog waits while any shard has no quorum");
  changes.emplace_back(
    "nodes ignore the settings shards.count = 1 and shards.topic_keys");
  return changes;
}

std::vector<std::string> order_lost_by_split(bool has_keys, bool is_cluster) {
  const std::string topics =
    has_keys ? "topics without a common key" : "different topics";
  std::vector<std::string> cases{
    "messages on " + topics
      + " that a client sends without waiting for each acknowledgement",
    "messages on " + topics
      + " in a shared group's backlog, even if each was acknowledged first"};
  if (is_cluster)
    cases.push_back("messages on " + topics
                    + " while the subscriber's node is late, or after the "
                      "publisher's node was paused");
  return cases;
}

} // namespace troupe::server
