#include "cluster/members/promotion.hpp"

#include "cluster/links/beginning.hpp"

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

/// Refuses nodes that no promotion is meant for.
base::result<void> check_promoted_role(const promotion_facts& facts,
                                       const node_list::entry* self) {
  const auto& sites = facts.view.sites;
  if (!facts.view.superseded_by.empty())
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
  if (sites.active == self->who.site)
    return promotion_refusal(
      "its site " + sites.active
      + " is the active one. If shards have lost their majority, also in the "
        "middle of a switchover, see troupe ctl cluster recover --help");
  return {};
}

} // namespace

base::result<promotion_preview> check_promotion(const promotion_facts& facts) {
  const auto& view = facts.view;
  const auto* self = facts.nodes.find(view.here);
  if (const auto fit = check_promoted_role(facts, self); !fit)
    return fit.error();
  promotion_preview preview;
  preview.site = self->who.site;
  preview.abandons_switch = view.sites.phase != switch_phase::none;
  const auto advice =
    (preview.abandons_switch
       ? std::string{"Let the switchover finish, which loses nothing"}
       : "Run troupe ctl site switch " + preview.site + ", which loses nothing")
    + ". If the active site has no majority any more, stop its remaining "
      "nodes, and try again after cluster.node_timeout";
  if (facts.has_lease)
    return promotion_refusal(
      "the active site is reachable, and has renewed this node's lease. "
      + advice);
  for (const auto& entry : facts.nodes.all()) {
    if (entry.is_gone() || entry.who.number == view.here)
      continue;
    if (entry.is == node_list::standing::edge) {
      (entry.who.site == preview.site ? preview.rejoining : preview.lost)
        .push_back(entry.who.name);
      continue;
    }
    if (entry.who.site == preview.site) {
      if (entry.is == node_list::standing::member)
        preview.rejoining.push_back(entry.who.name);
      continue;
    }
    if (const auto sign = sign_of_life(view, entry.who); !sign.empty())
      return promotion_refusal("the active site may be reachable, because node "
                               + entry.who.name + ' ' + sign + ". " + advice);
    preview.lost.push_back(entry.who.name);
  }
  const std::string elsewhere =
    ". Promote a node for which troupe ctl site status shows a recovery point, "
    "or see troupe ctl cluster recover --help";
  if (const auto lacking = count_lacking_shards(facts); lacking != 0)
    return promotion_refusal("it lacks " + std::to_string(lacking) + " of the "
                             + std::to_string(facts.shards) + " shards"
                             + elsewhere);
  if (!facts.recovery_point_ms)
    return promotion_refusal(
      "it has no recovery point, because it has never had all shards as a "
      "standby node"
      + elsewhere);
  preview.recovery_point_ms = *facts.recovery_point_ms;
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
