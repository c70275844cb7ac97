// The active site, the recovery points and the promotion of a simulated
// cluster.

#include "actors/shards/backup/offline_shards.hpp"
#include "cluster/members/raft_replica.hpp"
#include "cluster/members/recovery.hpp"
#include "tests/simulator/cluster/nodes.hpp"

#include <algorithm>

namespace troupe::simulator {

void nodes::watch_sites() {
  using cluster::members::site_record;
  for (const auto& x : members_) {
    if (!x->is_current())
      continue;
    const auto record = x->on->node().shared().records.find(site_record::key);
    if (!record || record->revision <= sites_revision_)
      continue;
    sites_revision_ = record->revision;
    if (const auto parsed = site_record::parse(record->value))
      sites_ = *parsed;
    else
      found_wrong("the record of the sites is malformed: " + record->value);
  }
}

std::optional<std::chrono::milliseconds>
nodes::recovery_point(std::uint32_t node) const {
  const auto& x = *members_[node];
  if (!x.on->up())
    return std::nullopt;
  const auto now = x.on->node().shared().options.world.now();
  auto oldest = now;
  for (const auto& its : x.replicas) {
    const auto point = its.second->look().recovery_point;
    if (!point)
      return std::nullopt;
    oldest = std::min(oldest, *point);
  }
  // The node's clock may be slow by 0.05 %, and it is rounded.
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(now - oldest);
  return elapsed_ - age - age / 1'000 - 2ms;
}

void nodes::check_recovery_point(std::uint32_t node) {
  const auto point = recovery_point(node);
  if (!point || !sites_.is_standby(site_of(node)))
    return;
  ++situations_.recovery_points;
  for (const auto& its : members_[node]->replicas)
    for (std::uint16_t shard = 0; shard < shards_; ++shard) {
      const auto* replica = its.second->replica_of(shard);
      if (replica == nullptr)
        continue;
      // A replica applies only entries that it has synced.
      const auto synced = replica->figures().applied;
      if (const auto at = commits_.first_lacking(shard, synced);
          at && *at < *point)
        found_wrong(test::text(
          "S2: node ", node + 1, " reports the recovery point ", point->count(),
          " ms, and lacks entry ", synced + 1, " of shard ", shard,
          ", which was committed at ", at->count(), " ms"));
    }
}

void nodes::promote(std::uint32_t node) {
  const auto as = on(node).offline_options();
  const shard::node_id self{node + 1};
  cluster::members::go_on_alone(as, self, {.promotes_site = true});
  network_.promote(node);
  for (auto& x : members_) {
    x->fenced.is_outdated = x->number != node;
    if (site_of(x->number) != site_of(node))
      x->is_wanted = x->is_listed = false;
  }
  list_revision_ = sites_revision_ = 0;
  voters_ = voter_watch{shards_max};
  commits_ = recovery_point_watch{shards_max};
  uncommitted_ = {};
  agreed_ = test::agreement{
    shards_max, [this](const std::string& what) { found_wrong(what); }};
  // No replica reports the entries that the promotion has applied.
  actors::offline_shards disk{as};
  for (std::uint16_t shard = 0; shard < shards_; ++shard)
    for (const auto last = disk.applied(shard).index;
         agreed_.last(shard) < last;)
      agreed_.applied(self, shard, agreed_.last(shard) + 1, "");
  disk.close();
}

} // namespace troupe::simulator
