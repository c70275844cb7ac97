#include "cluster/members/site_service.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "cluster/members/placement_records.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// A reactor's number follows. The value is the revision of `cluster/sites`,
/// and the number of that reactor's shards.
std::string prepared_prefix(shard::node_id node) {
  return "cluster/prepared/" + std::to_string(static_cast<std::uint64_t>(node))
         + '/';
}

std::size_t prepared_shards(const actors::record_board& records,
                            shard::node_id node, std::uint64_t revision) {
  std::size_t sum = 0;
  for (const auto& record : records.all(prepared_prefix(node))) {
    std::istringstream in{record.second.value};
    std::uint64_t confirmed = 0;
    std::size_t shards = 0;
    if (in >> confirmed >> shards && confirmed == revision)
      sum += shards;
  }
  return sum;
}

std::string describe_site_change(const site_record& before,
                                 const site_record& after) {
  switch (after.phase) {
  case switch_phase::preparing:
    return "a switchover to the site " + after.target + " is being prepared";
  case switch_phase::moving:
    return "the shards are moving to the site " + after.target;
  case switch_phase::returning:
    return "the switchover is cancelled, and the shards return to the site "
           + after.active;
  case switch_phase::none:
    break;
  }
  return "the site " + after.active
         + (before.active == after.active ? " stays active" : " is active");
}

bool votes_anywhere(const placement& current, shard::node_id node) {
  return std::any_of(current.shards.begin(), current.shards.end(),
                     [node](const auto& one) { return one.wants(node); });
}

} // namespace

shard::node_id site_service::self() const noexcept {
  return static_cast<shard::node_id>(shard::node_of(on_.shared().options.life));
}

void site_service::write(std::string key, std::string value,
                         std::uint64_t expected) {
  if (is_writing_->exchange(true))
    return;
  on_.shared().records.put(
    std::move(key), std::move(value), expected,
    [is_writing = is_writing_](actors::record_board::answer /*got*/) {
      is_writing->store(false);
    });
}

void site_service::warn_once(const std::string& text) {
  if (warning_ == text)
    return;
  warning_ = text;
  on_.log({.level = actors::log_level::warning,
           .cause = "cluster.site",
           .text = text});
}

void site_service::log_switch() {
  const auto& record = sites_.layout().record;
  if (record == logged_)
    return;
  const auto text = describe_site_change(logged_, record);
  logged_ = record;
  on_.log(
    {.level = actors::log_level::info, .cause = "cluster.site", .text = text});
}

void site_service::confirm(std::optional<time_point> point,
                           std::size_t shards) {
  if (sites_.layout().record.phase != switch_phase::preparing)
    return;
  const auto revision = sites_.revision();
  if (std::exchange(preparing_revision_, revision) != revision)
    preparing_since_ = on_.now();
  if (!point || *point < preparing_since_)
    return;
  auto key = prepared_prefix(self()) + std::to_string(on_.index());
  auto value = std::to_string(revision) + ' ' + std::to_string(shards);
  if (const auto stored = on_.shared().records.find(key);
      !stored || stored->value != value)
    write(std::move(key), std::move(value), shard::put_record_command::any);
}

bool site_service::announce(const std::string& site, const placement* current) {
  if (!sites_.exists())
    return true;
  log_switch();
  const auto* own = sites_.list().find(static_cast<links::node_id>(self()));
  if (own == nullptr || current == nullptr)
    return false;
  if (site.empty() && own->who.site.empty()
      && own->is == node_list::standing::member
      && !current->has_replica_on(self()))
    warn_once("this node gets no replicas, because the cluster has sites and "
              "this node has none: set cluster.site, and restart the node");
  if (site.empty() || own->who.site == site)
    return true;
  const auto& record = sites_.layout().record;
  if (own->is != node_list::standing::edge
      && (!own->who.site.empty()
          || (record.is_standby(site) && votes_anywhere(*current, self())))) {
    warn_once("cluster.site is " + site + ", but this node belongs to the site "
              + (own->who.site.empty() ? record.active : own->who.site)
              + ". Correct the setting, or remove the node and let it join "
                "again with an empty data directory");
    return true;
  }
  try {
    auto edited = sites_.list();
    edited.set_site(own->who.number, site);
    write(std::string{node_list::key}, edited.text(), sites_.list_revision());
  } catch (const list_refusal& refusal) {
    warn_once(std::string{"cluster.site is refused: "} + refusal.what());
  }
  return false;
}

bool site_service::establish(const std::string& site,
                             const std::vector<shard::node_id>& storing) {
  auto& node = on_.shared();
  // A cluster without a member list is being founded, with its own placement.
  if (site.empty() || sites_.revision() != 0 || storing.empty()
      || node.records.revision_of(node_list::key) == 0)
    return false;
  // Without a placement, every storing node would vote.
  if (node.records.revision_of(placement::key) == 0)
    write(std::string{placement::key},
          placement::on_all(storing, node.options.actors.shards,
                            placement::all_replicas)
            .text(),
          0);
  else
    write(std::string{site_record::key}, site_record{.active = site}.text(), 0);
  return true;
}

placement site_service::plan(const placement& current,
                             std::vector<node_condition> nodes,
                             const placement_options& options) {
  const auto& records = on_.shared().records;
  const auto& layout = sites_.layout();
  site_conditions conditions{.standby_replicas = options.standby_replicas};
  for (const auto& one : nodes)
    if (one.away_for >= placement_limits::abandon_after)
      conditions.away.insert(one.node);
    else if (layout.record.phase == switch_phase::preparing
             && prepared_shards(records, one.node, sites_.revision())
                  >= current.shards.size())
      conditions.prepared.insert(one.node);
  conditions.lost =
    losses_.look(current, layout, nodes, options.replace_after, on_.now());
  auto next = plan_sites(current, layout, conditions);
  if (layout.record.phase != switch_phase::none) {
    if (const auto record = advance_switch(current, layout, conditions);
        next == current && record != layout.record)
      write(std::string{site_record::key}, record.text(), sites_.revision());
    return next;
  }
  if (std::any_of(next.shards.begin(), next.shards.end(),
                  [](const auto& one) { return one.is_switching; }))
    return next;
  // A node without a listed site may still turn out to be a standby node.
  // `has_started` proves nothing, because an earlier node may have had its
  // number.
  std::erase_if(nodes, [&](const node_condition& one) {
    const auto* entry =
      sites_.list().find(static_cast<links::node_id>(one.node));
    return layout.is_standby(one.node)
           || (entry != nullptr && entry->who.site.empty()
               && !current.has_replica_on(one.node));
  });
  return plan_placement(std::move(next), nodes, options.replace_after);
}

} // namespace troupe::cluster::members
