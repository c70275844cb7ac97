#include "cluster/members/disk_guard.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/node_storage.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/shard_actor.hpp"

#include <string>
#include <utility>

namespace troupe::cluster::members {

namespace {

actors::node_storage& storage_of(const actors::shared_state& node) {
  return node.shard_actors.front()->disk();
}

void log_participation(const actors::shared_state& node, participation next,
                       disk_state state, bool withdrawn, bool catches_up) {
  std::string text;
  switch (next) {
  case participation::leaving:
    text = "the disk is " + std::string{name_of(state)}
           + (withdrawn ? ": this node sends its clients to the other nodes, "
                          "which go on without it"
                        : ": this node keeps its clients, and the other nodes "
                          "store their data");
    break;
  case participation::suspended:
    text = "this node has suspended its replicas until its disk recovers";
    break;
  case participation::serving:
    text = state == disk_state::ok || state == disk_state::slow
             ? "the disk has recovered: this node resumes its replicas"
           : catches_up
             ? "the disk is full of messages that were delivered: this node "
               "resumes its replicas to delete them"
             : "the other nodes are no majority without this one: it resumes "
               "its replicas although its disk is "
                 + std::string{name_of(state)};
    break;
  }
  node.log({.level = state == disk_state::ok ? actors::log_level::info
                                             : actors::log_level::warning,
            .cause = "cluster.disk",
            .text = text});
}

} // namespace

disk_guard::disk_guard(std::chrono::milliseconds slow_threshold,
                       std::chrono::milliseconds node_timeout)
  : probes_(slow_threshold.count() != 0),
    detector_(slow_threshold, node_timeout) {}

void disk_guard::measure(actors::shared_state& node) {
  auto& log = storage_of(node).log();
  const auto writes = log.timing();
  detector_.sample(writes);
  const auto groups = log.counters().groups;
  const bool is_idle =
    std::exchange(log_groups_, groups) == groups && writes.pending.count() == 0;
  if (probes_ && is_idle)
    log.probe();
}

disk_report disk_guard::report(const actors::shared_state& node) const {
  const auto& disk = storage_of(node);
  disk_report result;
  if (disk.ran_out_of_space())
    result.state = disk_state::failed;
  else if (disk.space() == storage::space_level::full)
    result.state = disk_state::full;
  else if (disk.is_stalled())
    result.state = disk_state::stalled;
  else
    result.state = detector_.state();
  result.suspended = is_suspended();
  result.withdrawn = is_withdrawn_.load();
  result.write_latency =
    std::chrono::duration_cast<std::chrono::microseconds>(detector_.latency());
  result.free_bytes = disk.free_bytes();
  result.directory = disk.options().directory.string();
  return result;
}

void disk_guard::act(actors::shared_state& node, const cluster_view& view) {
  const auto* self = view.find(view.here);
  if (self == nullptr)
    return; // This node has been removed from the cluster.
  const auto& disk = self->says.disk;
  auto& databases = storage_of(node);
  if (const auto space = space_of(view))
    databases.set_cluster_space(space->quorum_free_bytes,
                                space->limiting_free_bytes);
  const bool catching_up_helps = databases.recovers_by_catching_up();
  const auto next = policy_.decide(view, catching_up_helps);
  const bool withdrawn =
    next != participation::serving && disk.state == disk_state::failed;
  node.disk_full.store(policy_.refuses_writes(view));
  node.disk_faulty.store(withdrawn || (disk.is_slow() && majority_is_up(view)));
  node.replicas_suspended.store(next == participation::suspended);
  if (is_withdrawn_.exchange(withdrawn) != withdrawn) {
    node.withdrawn.store(withdrawn);
    if (node.superseded.load()) // Another thread may have set it just now.
      node.withdrawn.store(true);
  }
  if (participation_.exchange(next) != next)
    log_participation(node, next, disk.state, withdrawn, catching_up_helps);
}

} // namespace troupe::cluster::members
