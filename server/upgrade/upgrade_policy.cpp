#include "server/upgrade/upgrade_policy.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace troupe::server {

namespace {

/// One clause for each member that keeps the cluster from `target`.
std::vector<std::string>
obstacles_to_finalizing(base::cluster_version target,
                        std::span<const member_versions> members) {
  std::vector<std::string> obstacles;
  for (const auto& member : members)
    if (!member.answered)
      obstacles.push_back(
        fmt::format("node {0} does not answer: start it, or run troupe ctl "
                    "cluster remove {0}",
                    member.node));
    else if (member.max_version < target)
      obstacles.push_back(
        fmt::format("node {} offers only version {}: upgrade it, or remove its "
                    "setting cluster.max_version",
                    member.node, member.max_version));
  return obstacles;
}

} // namespace

std::string_view to_string(upgrade_state state) noexcept {
  switch (state) {
  case upgrade_state::current:
    return "current";
  case upgrade_state::blocked:
    return "blocked";
  case upgrade_state::ready:
    return "ready";
  case upgrade_state::finalizing:
    break;
  }
  return "finalizing";
}

upgrade_status assess_upgrade(const shard::version_record& record,
                              std::span<const member_versions> members) {
  if (record.is_finalizing())
    return {upgrade_state::finalizing, record.target, false,
            fmt::format("the cluster is moving from version {} to {}; this "
                        "finishes by itself once every shard has a majority",
                        record.active, record.target)};
  auto target = record.active;
  bool has_begun = false;
  for (const auto& member : members)
    if (member.answered) {
      target = std::max(target, member.max_version);
      has_begun = has_begun || member.data_version > record.active;
    }
  if (target == record.active)
    return {upgrade_state::current, target, false,
            fmt::format("the cluster has version {}, and no running node "
                        "offers a newer one",
                        target)};
  const auto obstacles = obstacles_to_finalizing(target, members);
  const auto present = fmt::format(
    "the cluster has version {}, and {}", record.active,
    has_begun ? "an interrupted finalization has ruled out a roll-back"
              : "its nodes can still be rolled back");
  if (obstacles.empty())
    return {upgrade_state::ready, target, !has_begun,
            fmt::format("{}. All nodes offer version {}: run troupe ctl "
                        "cluster finalize",
                        present, target)};
  return {upgrade_state::blocked, target, !has_begun,
          fmt::format("{}. Version {} cannot be finalized, because {}", present,
                      target, fmt::join(obstacles, "; "))};
}

} // namespace troupe::server
