#include "cluster/members/promotion.hpp"

#include "cluster/links/beginning.hpp"
#include "cluster/members/site_status.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

constexpr std::ptrdiff_t voters_after_promotion = 3;

base::error promotion_refusal(const std::string& why) {
  return {base::error_kind::conflict, "this node is not promoted: " + why};
}

/// A node that refuses the link runs too, and may be serving clients.
bool proves_a_running_node(const links::lane_status& channel) {
  const auto why = channel.last_end.why;
  return channel.up
         || (links::is_refusal(why) && why != links::cause::no_link
             && why != links::cause::other_cluster
             && why != links::cause::other_node);
}

/// Says why `other` cannot be taken for lost. Empty: it can.
std::string sign_of_life(const cluster_view& view, const known_node& other) {
  const auto* seen = view.find(other.number);
  if (seen == nullptr)
    return "has not been dialed yet";
  const auto& channels = seen->link.of;
  if (std::any_of(channels.begin(), channels.end(), proves_a_running_node))
    return "answers this node";
  if (channels.front().connections == 0 && channels.front().failures == 0)
    return "has not been dialed yet";
  for (const auto& witness : view.nodes)
    if (witness.up && !witness.here && witness.hears(other.number))
      return "answers node " + witness.name;
  return {};
}

/// The shards of which this node has no state. They are unknown until its first
/// report, so the recovery checks them again.
std::size_t count_lacking_shards(const promotion_facts& facts) {
  const auto* self = facts.view.find(facts.view.here);
  if (self == nullptr || self->says.wall_ms == 0)
    return 0;
  const auto& held = self->says.replicas;
  const auto present = static_cast<std::size_t>(
    std::count_if(held.begin(), held.end(),
                  [](const auto& replica) { return replica.applied != 0; }));
  return facts.shards - std::min(facts.shards, present);
}

/// The node of the same site whose promotion this one follows, or null.
const node_list::entry* earlier_promotion(const promotion_facts& facts,
                                          const node_list::entry* self) {
  if (facts.view.superseded_by.empty())
    return facts.nodes.find(facts.kept_since);
  // A peer has passed the news on, and this node has yet to meet that node.
  const auto* reporter = facts.nodes.find(facts.view.superseded_by);
  return self != nullptr && reporter != nullptr && facts.position
             && reporter->who.site == self->who.site
           ? reporter
           : nullptr;
}

/// Refuses nodes that no promotion is meant for.
base::result<void> check_promoted_role(const promotion_facts& facts,
                                       const node_list::entry* self,
                                       bool follows_another) {
  const auto& sites = facts.view.sites;
  if (!facts.view.superseded_by.empty() && !follows_another)
    return promotion_refusal(
      "another recovery or promotion has replaced its cluster already. See "
      "troupe ctl alarms");
  if (self == nullptr || self->who.site.empty())
    return promotion_refusal(
      "it belongs to no site. If a majority of the nodes is lost, see troupe "
      "ctl cluster recover --help");
  if (self->is == node_list::standing::edge)
    return promotion_refusal("an edge node stores no shard. Run this command "
                             "on a storing node of the standby site");
  if (sites.active != self->who.site || follows_another
      || stalled_shards(facts.view) != 0)
    return {};
  return promotion_refusal(
    "its site " + sites.active + " is the active one. "
    + (sites.phase == switch_phase::none
         ? "If shards have lost their majority, see troupe ctl cluster recover "
           "--help"
         : "No shard waits for the other site, so troupe ctl site switch "
           "--cancel loses nothing"));
}

base::result<void> check_other_site_is_lost(const promotion_facts& facts,
                                            const std::string& site) {
  const auto& sites = facts.view.sites;
  const bool is_active = sites.active == site;
  const auto advice =
    (sites.phase != switch_phase::none
       ? std::string{"Let the switchover finish, which loses nothing"}
       : "Run troupe ctl site switch " + site + ", which loses nothing")
    + ". If the active site has no majority any more, stop its remaining "
      "nodes, and try again after cluster.node_timeout";
  if (facts.has_lease && !is_active)
    return promotion_refusal(
      "the active site is reachable, and has renewed this node's lease. "
      + advice);
  for (const auto& entry : facts.nodes.all()) {
    if (entry.is_gone() || entry.is == node_list::standing::edge
        || entry.who.site == site)
      continue;
    const auto sign = sign_of_life(facts.view, entry.who);
    if (sign.empty())
      continue;
    if (is_active)
      return promotion_refusal("node " + entry.who.name + ' ' + sign
                               + ". Start the other nodes of its site, which "
                                 "loses nothing, or stop it too");
    return promotion_refusal("the active site may be reachable, because node "
                             + entry.who.name + ' ' + sign + ". " + advice);
  }
  return {};
}

base::result<void> check_promoted_node_is_lost(const promotion_facts& facts,
                                               const known_node& promoted) {
  const auto& view = facts.view;
  const auto is_witness = [&](const cluster_view::node& node) {
    return node.up && node.hears(promoted.number);
  };
  if ((facts.peers && facts.peers->contains(promoted.number))
      || std::any_of(view.nodes.begin(), view.nodes.end(), is_witness))
    return promotion_refusal(
      "node " + promoted.name
      + " was promoted already, and has answered in the last seconds");
  if (has_all_majorities(view))
    return promotion_refusal(
      "its site was promoted already, and every shard has a majority");
  return {};
}

/// The entries of a node's last report in the shards that are still growing.
std::uint64_t growing_entries(const cluster_view& view,
                              const cluster_view::node& node) {
  std::uint64_t sum = 0;
  for (const auto& replica : node.says.replicas)
    if (const auto* group = view.find_shard(replica.shard);
        group != nullptr && group->majority)
      sum += replica.applied;
  return sum;
}

/// How many more entries the peer has than this node.
std::uint64_t lead_of_peer(const promotion_facts& facts, links::node_id peer) {
  auto theirs = facts.peers->at(peer);
  auto ours = facts.position->entries();
  const auto& view = facts.view;
  const auto* self = view.find(view.here);
  const auto* other = view.find(peer);
  // Reports of different moments always differ in a shard that has a majority.
  if (theirs != 0 && facts.kept_since == links::node_id::none && self != nullptr
      && self->up && other != nullptr && other->up) {
    theirs += growing_entries(view, *self);
    ours += growing_entries(view, *other);
  }
  return theirs - std::min(theirs, ours);
}

/// Refuses a stale copy. Returns the nodes whose copies are unknown.
base::result<std::vector<std::string>>
compare_copies(const promotion_facts& facts, const std::string& site) {
  if (!facts.peers)
    return promotion_refusal("it has just started, and is still looking for "
                             "newer copies. Try again in a few seconds");
  std::vector<std::string> silent;
  std::string newest;
  std::uint64_t lead_max = 0;
  for (const auto& node : facts.nodes.members()) {
    if (node.site != site || node.number == facts.view.here)
      continue;
    if (!facts.peers->contains(node.number)) {
      silent.push_back(node.name);
    } else if (const auto lead = lead_of_peer(facts, node.number);
               lead > lead_max) {
      lead_max = lead;
      newest = node.name;
    }
  }
  if (lead_max == 0)
    return silent;
  return promotion_refusal(
    "node " + newest + " has a newer copy, with " + std::to_string(lead_max)
    + " more log entries. Promote that node, or stop it to give up its copy");
}

} // namespace

base::result<promotion_preview> check_promotion(const promotion_facts& facts) {
  const auto& view = facts.view;
  const auto* self = facts.nodes.find(view.here);
  const auto* earlier = earlier_promotion(facts, self);
  if (const auto fit = check_promoted_role(facts, self, earlier != nullptr);
      !fit)
    return fit.error();
  promotion_preview preview;
  preview.site = self->who.site;
  preview.abandons_switch = view.sites.phase != switch_phase::none;
  if (earlier != nullptr)
    preview.replaces = earlier->who.name;
  if (const auto lost = earlier != nullptr
                          ? check_promoted_node_is_lost(facts, earlier->who)
                          : check_other_site_is_lost(facts, preview.site);
      !lost)
    return lost.error();
  for (const auto& entry : facts.nodes.all()) {
    if (entry.is_gone() || entry.who.number == view.here)
      continue;
    if (entry.who.site != preview.site)
      preview.lost.push_back(entry.who.name);
    else if (entry.is != node_list::standing::leaving)
      preview.rejoining.push_back(entry.who.name);
  }
  const std::string elsewhere =
    ". Promote a node for which troupe ctl site status shows a recovery point, "
    "or see troupe ctl cluster recover --help";
  if (const auto lacking = count_lacking_shards(facts);
      lacking != 0 && facts.kept_since == links::node_id::none)
    return promotion_refusal("it lacks " + std::to_string(lacking) + " of the "
                             + std::to_string(facts.shards) + " shards"
                             + elsewhere);
  if (!facts.position)
    return promotion_refusal(
      "it has no recovery point, because it has never had all shards as a "
      "standby node"
      + elsewhere);
  preview.recovery_point_ms = facts.position->recovery_point_ms;
  const auto silent = compare_copies(facts, preview.site);
  if (!silent)
    return silent.error();
  preview.not_compared = *silent;
  return preview;
}

bool has_three_voters_everywhere(const cluster_view& view) {
  const auto has_three = [](const cluster_view::shard& group) {
    return std::count_if(group.replicas.begin(), group.replicas.end(),
                         [](const auto& one) { return one.up && one.votes; })
           >= voters_after_promotion;
  };
  return !view.shards.empty()
         && std::all_of(view.shards.begin(), view.shards.end(), has_three);
}

bool yields_to_lost_node(const links::hello& own, const links::hello& theirs,
                         const node_list& nodes) {
  const auto* entry = nodes.find(theirs.node);
  return entry != nullptr && entry->is == node_list::standing::lost
         && entry->who.name == theirs.node_name
         && (links::promoted_node_of(own.cluster) != links::node_id::none
             || links::promoted_node_of(theirs.cluster)
                  != links::node_id::none);
}

bool must_rejoin(std::string_view own_site, const links::cluster_id& later,
                 const node_list& nodes) {
  const auto* promoted = nodes.find(links::promoted_node_of(later));
  return promoted != nullptr && !own_site.empty()
         && promoted->who.site == own_site;
}

} // namespace troupe::cluster::members
