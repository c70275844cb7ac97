#include "cluster/members/disk_policy.hpp"

#include <algorithm>
#include <cstddef>

namespace troupe::cluster::members {

namespace {

/// Equal disks fill up together, and reports take up to two seconds to say so.
constexpr unsigned calls_until_change = 3;
constexpr unsigned calls_leaving_min = 2;
constexpr unsigned calls_leaving_max = 4;

/// A suspended node may not know the current members.
std::size_t voter_count(const cluster_view& view) {
  std::size_t most = 0;
  for (const auto& node : view.nodes)
    if (node.up && !node.says.disk.suspended)
      for (const auto& replica : node.says.replicas)
        most = std::max<std::size_t>(most, replica.voters);
  return most == 0 ? view.nodes.size() : most;
}

bool is_usable_voter(const cluster_view::node& node) {
  const auto& all = node.says.replicas;
  return node.up && node.says.disk.is_usable()
         && std::all_of(all.begin(), all.end(),
                        [](const auto& replica) { return replica.votes; });
}

template <class Predicate>
bool is_majority(const cluster_view& view, const Predicate& counts) {
  const auto count =
    std::count_if(view.nodes.begin(), view.nodes.end(), counts);
  return 2 * static_cast<std::size_t>(count) > voter_count(view);
}

/// Whether one usable node hears enough other usable nodes to lead them.
bool usable_majority_is_connected(const cluster_view& view) {
  const auto can_lead = [&](const cluster_view::node& leader) {
    const auto& heard = leader.says.hears;
    return is_usable_voter(leader)
           && is_majority(view, [&](const cluster_view::node& node) {
                return is_usable_voter(node)
                       && (node.number == leader.number
                           || std::find(heard.begin(), heard.end(), node.number)
                                != heard.end());
              });
  };
  return std::any_of(view.nodes.begin(), view.nodes.end(), can_lead);
}

bool leads_any_shard(const cluster_view::node& node) {
  const auto& all = node.says.replicas;
  return std::any_of(all.begin(), all.end(),
                     [](const auto& replica) { return replica.leads; });
}

} // namespace

bool lacks_space(const cluster_view& view) {
  // Nothing reaches the disk of a suspended node, so a short outage of another
  // node refuses no message.
  const auto is_full_replica = [](const auto& node) {
    return node.up && node.says.disk.is_full() && !node.says.disk.suspended;
  };
  return std::any_of(view.nodes.begin(), view.nodes.end(), is_full_replica)
         && !is_majority(view, is_usable_voter);
}

bool majority_is_up(const cluster_view& view) {
  return is_majority(view, [](const auto& node) { return node.up; });
}

participation disk_policy::decide(const cluster_view& view) {
  const auto* self = view.find(view.here);
  if (self == nullptr)
    return current_;
  const auto state = self->says.disk.state;
  if (state == disk_state::failed)
    return enter(participation::suspended);
  if (state == disk_state::ok || state == disk_state::slow
      || (current_ != participation::suspended
          && !is_majority(view, is_usable_voter)))
    return enter(participation::serving);
  // One late report must neither disconnect clients nor resume the replicas.
  const bool serves = current_ == participation::serving;
  const bool disagrees = usable_majority_is_connected(view) == serves;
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
  const bool most_have_space = is_majority(
    view, [](const auto& node) { return !node.says.disk.is_full(); });
  return calls_lacking_space_ >= (most_have_space ? calls_until_change : 1);
}

participation disk_policy::enter(participation next) noexcept {
  calls_in_state_ = calls_disagreeing_ = 0;
  current_ = next;
  return next;
}

} // namespace troupe::cluster::members
