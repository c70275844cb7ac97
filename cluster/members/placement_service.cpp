#include "cluster/members/placement_service.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "cluster/members/node_list.hpp"
#include "cluster/members/placement_records.hpp"
#include "cluster/members/site_watch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// The placement is also planned whenever it has changed.
constexpr std::chrono::milliseconds planning_interval{250};

/// For example `a, b`.
std::string join_node_names(const node_list& list,
                            const std::vector<shard::node_id>& nodes) {
  std::string text;
  for (const auto node : nodes) {
    const auto number = static_cast<links::node_id>(node);
    const auto* entry = list.find(number);
    text += text.empty() ? "" : ", ";
    text += entry != nullptr ? entry->who.name : links::to_string(number);
  }
  return text;
}

std::string describe_placement_change(const node_list& list,
                                      const shard_placement& before,
                                      const shard_placement& after) {
  const auto names = [&](const std::vector<shard::node_id>& nodes) {
    return join_node_names(list, nodes);
  };
  if (after.is_switching)
    return "the votes move to another site, to " + names(after.nodes);
  if (before.nodes == after.nodes && before.learners != after.learners)
    return after.learners.empty()
             ? "it has no learners any more"
             : "its learners are now " + names(after.learners);
  if (before.arriving != shard::node_id::none && !after.wants(before.arriving))
    return "the move to node " + names({before.arriving})
           + " is abandoned, because that node is away, drained or leaving";
  if (!after.is_moving())
    return "the replicas are now placed on " + names(after.nodes);
  if (after.arriving == shard::node_id::none)
    return "the replicas on " + names(after.retiring)
           + " are being removed, which leaves " + names(after.nodes);
  if (after.retiring.empty())
    return "node " + names({after.arriving}) + " gets a further replica";
  return "the replica on node " + names(after.retiring) + " moves to node "
         + names({after.arriving});
}

} // namespace

shard::node_id placement_service::self() const noexcept {
  return static_cast<shard::node_id>(shard::node_of(on_.shared().options.life));
}

void placement_service::tick(const placement_options& options, bool leads,
                             const peers& known) {
  // The zone says that this node can take replicas, so its site comes first.
  if (site_planner_.announce(options.site, watch_.current())
      || on_.shared().records.revision_of(zone_key(self())) != 0)
    announce(options.zone);
  if (!leads || site_planner_.establish(options.site, known.storing)
      || watch_.current() == nullptr) {
    leads_since_.reset();
    logged_.reset();
    return;
  }
  const auto now = on_.now();
  if (!leads_since_)
    leads_since_ = now;
  if (std::exchange(planned_revision_, watch_.revision()) != watch_.revision()
      || !logged_) {
    if (logged_) {
      logged_->follow_split(watch_.current()->shards.size());
      log_changes(*logged_, *watch_.current());
    }
    logged_ = *watch_.current();
  } else if (now < plan_at_) {
    return;
  }
  plan_at_ = now + planning_interval;
  plan(options, known);
}

void placement_service::note_suspended(shard::node_id node) {
  if (!is_suspended(node))
    suspended_[node].since = on_.now();
  suspended_[node].reported_at = on_.now();
}

bool placement_service::is_suspended(shard::node_id node) const {
  const auto found = suspended_.find(node);
  return found != suspended_.end()
         && on_.now() - found->second.reported_at < silence_max;
}

void placement_service::announce(const std::string& zone) {
  auto& node = on_.shared();
  if (*is_writing_ || !node.records.find(node_list::key))
    return;
  const bool is_drained = node.drain.refuses_clients.load();
  if (const auto stored = node.records.find(zone_key(self()));
      !stored || stored->value != zone)
    write(zone_key(self()), zone);
  else if (node.records.find(drained_key(self())).has_value() != is_drained)
    write(drained_key(self()),
          is_drained ? std::optional<std::string>{"drained"} : std::nullopt);
}

void placement_service::write(const std::string& key,
                              std::optional<std::string> value) {
  *is_writing_ = true;
  on_.shared().records.put(
    key, std::move(value), shard::put_record_command::any,
    [is_writing = is_writing_](actors::record_board::answer /*got*/) {
      *is_writing = false;
    });
}

void placement_service::plan(const placement_options& options,
                             const peers& known) {
  const auto& current = *watch_.current();
  const auto now = on_.now();
  auto nodes = read_conditions(on_.shared().records, current, known.storing);
  for (auto& condition : nodes) {
    const auto number = static_cast<std::uint32_t>(condition.node);
    condition.has_faulty_disk =
      std::count(known.faulty_disks.begin(), known.faulty_disks.end(), number)
      != 0;
    const auto heard = known.heard_at.find(number);
    const bool was_heard = heard != known.heard_at.end();
    auto last_seen = was_heard ? heard->second : *leads_since_;
    const bool is_silent = !was_heard || now - last_seen >= silence_max;
    if (is_suspended(condition.node))
      last_seen = suspended_.at(condition.node).since;
    else if (!is_silent || condition.node == self())
      continue;
    condition.is_up = false;
    // Nodes talk to the leader, so an earlier silence proves nothing.
    condition.away_for = std::chrono::duration_cast<std::chrono::milliseconds>(
      now - std::max(last_seen, *leads_since_));
  }
  if (sites_.exists()) {
    if (const auto next =
          site_planner_.plan(current, std::move(nodes), options);
        next != current)
      watch_.replace(next);
    return;
  }
  if (const auto next = plan_placement(current, nodes, options.replace_after);
      next != current)
    watch_.replace(next);
}

void placement_service::log_changes(const placement& before,
                                    const placement& after) const {
  const auto list = read_node_list(on_.shared().records);
  for (std::size_t i = 0; i < after.shards.size(); ++i) {
    if (before.shards[i] == after.shards[i])
      continue;
    const auto text =
      "shard " + std::to_string(i) + ": "
      + describe_placement_change(list, before.shards[i], after.shards[i]);
    on_.log({.level = actors::log_level::info,
             .cause = "cluster.placement",
             .text = text});
  }
}

} // namespace troupe::cluster::members
