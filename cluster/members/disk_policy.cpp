#include "cluster/members/disk_policy.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace troupe::cluster::members {

namespace {

/// Equal disks fill up together, and reports take up to two seconds to say so.
constexpr unsigned calls_until_change = 3;
constexpr unsigned calls_leaving_min = 2;
constexpr unsigned calls_leaving_max = 4;

using shard_view = cluster_view::shard;
using node_view = cluster_view::node;

const replica_figures* replica_on(const node_view& node,
                                  const shard_view& group) {
  const auto& all = node.says.replicas;
  const auto found =
    std::ranges::find(all, group.number, &replica_figures::shard);
  return found == all.end() ? nullptr : &*found;
}

/// A suspended node may not know the current members.
std::size_t voter_count(const cluster_view& view, const shard_view& group) {
  std::size_t most = 0;
  for (const auto& node : view.nodes)
    if (node.up && !node.says.disk.suspended && view.is_placed_on(group, node))
      if (const auto* replica = replica_on(node, group))
        most = std::max<std::size_t>(most, replica->voters);
  return most == 0 ? view.replicas_of(group) : most;
}

bool is_usable_voter(const node_view& node, const shard_view& group) {
  const auto* replica = replica_on(node, group);
  return node.up && node.says.disk.is_usable() && replica != nullptr
         && replica->votes;
}

template <class Predicate>
bool is_majority(const cluster_view& view, const shard_view& group,
                 const Predicate& counts) {
  const auto count = std::count_if(
    view.nodes.begin(), view.nodes.end(), [&](const node_view& node) {
      return view.is_placed_on(group, node) && counts(node);
    });
  return 2 * static_cast<std::size_t>(count) > voter_count(view, group);
}

bool has_usable_majority(const cluster_view& view, const shard_view& group) {
  return is_majority(view, group, [&](const node_view& node) {
    return is_usable_voter(node, group);
  });
}

/// Whether one usable voter hears enough other usable voters to lead them.
bool usable_majority_is_connected(const cluster_view& view,
                                  const shard_view& group) {
  const auto can_lead = [&](const node_view& leader) {
    return view.is_placed_on(group, leader) && is_usable_voter(leader, group)
           && is_majority(view, group, [&](const node_view& node) {
                return is_usable_voter(node, group)
                       && (node.number == leader.number
                           || std::ranges::contains(leader.says.hears,
                                                    node.number));
              });
  };
  return std::any_of(view.nodes.begin(), view.nodes.end(), can_lead);
}

/// Whether `holds` is true for each shard with a replica on the node.
bool holds_for_shards_of(const cluster_view& view, const node_view& node,
                         bool (*holds)(const cluster_view&,
                                       const shard_view&)) {
  return !view.shards.empty()
         && std::all_of(view.shards.begin(), view.shards.end(),
                        [&](const shard_view& group) {
                          return !view.is_placed_on(group, node)
                                 || holds(view, group);
                        });
}

bool leads_any_shard(const cluster_view::node& node) {
  return std::ranges::any_of(node.says.replicas, &replica_figures::leads);
}

std::optional<std::uint64_t> quorum_free_bytes(const cluster_view& view,
                                               const shard_view& group) {
  constexpr std::chrono::minutes restart_duration{5};
  std::vector<std::uint64_t> free;
  for (const auto& node : view.nodes)
    if (view.is_placed_on(group, node) && !node.says.disk.directory.empty()
        && (node.up || node.silent < restart_duration))
      free.push_back(node.says.disk.free_bytes);
  const auto quorum = voter_count(view, group) / 2 + 1;
  if (free.size() < quorum)
    return std::nullopt;
  std::sort(free.begin(), free.end());
  return free[free.size() - quorum];
}

} // namespace

std::optional<cluster_space> space_of(const cluster_view& view) {
  constexpr auto unknown = ~std::uint64_t{0};
  const auto* self = view.find(view.here);
  auto own = unknown;
  auto least = unknown;
  for (const auto& group : view.shards) {
    const auto free = quorum_free_bytes(view, group).value_or(unknown);
    least = std::min(least, free);
    if (self != nullptr && view.is_placed_on(group, *self))
      own = std::min(own, free);
  }
  if (least == unknown)
    return std::nullopt;
  cluster_space space{own == unknown ? least : own, least};
  for (const auto& node : view.nodes)
    if (const auto& disk = node.says.disk;
        node.up && !node.is_standby && disk.is_full() && !disk.suspended)
      space.limiting_free_bytes =
        std::min(space.limiting_free_bytes, disk.free_bytes);
  return space;
}

bool lacks_space(const cluster_view& view) {
  // Nothing reaches the disk of a suspended node, so a short outage of another
  // node refuses no message.
  return std::any_of(
    view.nodes.begin(), view.nodes.end(), [&](const node_view& node) {
      return node.up && node.says.disk.is_full() && !node.says.disk.suspended
             && !holds_for_shards_of(view, node, has_usable_majority);
    });
}

bool majority_is_up(const cluster_view& view) {
  return std::all_of(
    view.shards.begin(), view.shards.end(), [&](const shard_view& group) {
      return is_majority(view, group, [](const auto& node) { return node.up; });
    });
}

participation disk_policy::decide(const cluster_view& view,
                                  bool catching_up_helps) {
  const auto* self = view.find(view.here);
  if (self == nullptr)
    return current_;
  const auto state = self->says.disk.state;
  if (state == disk_state::failed)
    return enter(participation::suspended);
  if (state == disk_state::ok || state == disk_state::slow || self->is_edge
      || (current_ != participation::suspended
          && !holds_for_shards_of(view, *self, has_usable_majority)))
    return enter(participation::serving);
  if (catching_up_helps
      && (catches_up_ || current_ == participation::suspended)) {
    enter(participation::serving);
    catches_up_ = true;
    return current_;
  }
  // Such a node leads no shard, and its disk may be filling quickly.
  if (catches_up_
      && holds_for_shards_of(view, *self, usable_majority_is_connected))
    return enter(participation::suspended);
  // One late report must neither disconnect clients nor resume the replicas.
  const bool serves = current_ == participation::serving;
  const bool disagrees =
    holds_for_shards_of(view, *self, usable_majority_is_connected) == serves;
  calls_disagreeing_ = disagrees ? calls_disagreeing_ + 1 : 0;
  if (calls_disagreeing_ >= calls_until_change)
    return enter(serves ? participation::leaving : participation::serving);
  if (current_ == participation::leaving
      && ++calls_in_state_
           >= (leads_any_shard(*self) ? calls_leaving_max : calls_leaving_min))
    return enter(participation::suspended);
  return current_;
}

bool disk_policy::refuses_writes(const cluster_view& view) {
  calls_lacking_space_ = lacks_space(view) ? calls_lacking_space_ + 1 : 0;
  if (calls_lacking_space_ == 0)
    return false;
  const bool most_have_space = std::all_of(
    view.shards.begin(), view.shards.end(), [&](const shard_view& group) {
      return is_majority(view, group, [](const auto& node) {
        return !node.says.disk.is_full();
      });
    });
  return calls_lacking_space_ >= (most_have_space ? calls_until_change : 1);
}

participation disk_policy::enter(participation next) noexcept {
  calls_in_state_ = calls_disagreeing_ = 0;
  catches_up_ = false;
  current_ = next;
  return next;
}

} // namespace troupe::cluster::members
