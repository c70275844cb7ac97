#include "cluster/members/peer_gate.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "cluster/links/beginning.hpp"
#include "cluster/links/refusals.hpp"
#include "cluster/members/notice.hpp"
#include "cluster/members/promotion.hpp"
#include "cluster/members/start_numbers.hpp"
#include "protocol/safe_text.hpp"
#include "shard/rules.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster::members {

namespace {

/// Links that break within this time may have the same cause. It is shorter
/// than the pause before a refused connection is tried again.
constexpr std::chrono::milliseconds simultaneous_loss{20};

} // namespace

peer_gate::peer_gate(const member_options& options, const node_roster& roster,
                     const replica_set& shards, post& transport)
  : options_(options),
    roster_(roster),
    shards_(shards),
    transport_(transport),
    starts_(options.voters),
    recovery_(shard::holds(shard::rule::fences_survive_restarts)
                ? options.superseded_by
                : std::string{}),
    data_version_(options.data_version) {}

base::cluster_version peer_gate::required_version() const {
  const auto stored = data_version_.load();
  const auto* node = shards_.node();
  return node == nullptr
           ? stored
           : std::max(stored, actors::read_version_record(*node).target);
}

bool peer_gate::has_old_data() const {
  const auto* node = shards_.node();
  return options_.data_version < base::oldest_cluster_version
         && (node == nullptr
             || actors::read_version_record(*node).active
                  < base::oldest_cluster_version);
}

// ---- admission -------------------------------------------------------------

std::optional<links::ending> peer_gate::admit(const links::hello& own,
                                              const links::hello& theirs) {
  // A node without data must join the recovered cluster and not the old one.
  if (recovery_.is_superseded() && !links::has_data(theirs))
    return links::superseded(own);
  // An earlier program would serve clients at the old version meanwhile.
  if (theirs.versions.lowest < own.versions.lowest && has_old_data())
    return links::earlier_program(own, theirs);
  const auto known = knowledge_of(theirs);
  if (auto refused = theirs.is_edge ? check_edge(own, theirs, known.current)
                                    : roster_.refusal(own, theirs))
    return refused;
  const auto* node = shards_.node();
  const bool has_metadata =
    node != nullptr && node->records.find(node_list::key).has_value();
  if (auto refused =
        links::check_version(own, theirs, required_version(), has_metadata))
    return refused;
  // A standby node may be far behind, so it cannot tell which start number is
  // free. Nor is one without data a sign that the cluster is being founded.
  if (!links::has_data(theirs) && !own.is_edge
      && (roster_.is_standby(own.node)
          || (roster_.is_standby(theirs.node) && !known.current)))
    return links::not_ready(own, theirs);
  return own.is_edge ? std::nullopt : starts_.check(own, theirs, known);
}

/// Links forget the peer's starts when this node restarts; shard 0 does not.
start_gate::knowledge
peer_gate::knowledge_of(const links::hello& theirs) const {
  const auto all = shards_.figures();
  start_gate::knowledge known;
  known.current = all.starts_are_current;
  if (const auto seen =
        all.starts.find(static_cast<std::uint32_t>(theirs.node));
      seen != all.starts.end()) {
    // A node without data must not take a number that may be in use.
    const bool skips_one = all.starts_may_lag && !links::has_data(theirs);
    known.last_start = (seen->second + (skips_one ? 1 : 0)) % start_cycle;
  }
  return known;
}

std::optional<links::ending> peer_gate::check_edge(const links::hello& own,
                                                   const links::hello& theirs,
                                                   bool is_current) const {
  if (own.is_edge)
    return links::edge_meets_edge(own, theirs);
  // A refusal ends the edge node, so an outdated member list must not cause it.
  if (auto refused = roster_.refusal(own, theirs))
    return is_current ? refused : links::not_ready(own, theirs);
  if (!links::has_data(theirs) && !is_current)
    return links::not_ready(own, theirs);
  return std::nullopt;
}

// ---- links -----------------------------------------------------------------

void peer_gate::link_up(links::lane x, const links::hello& theirs) {
  auto& its = peers_[theirs.node];
  if (!its.any_up())
    its.changed_at = std::chrono::steady_clock::now();
  its.up[static_cast<std::size_t>(x)] = true;
  its.is_edge = theirs.is_edge;
  its.life = links::has_data(theirs)
               ? shard::life_of(static_cast<std::uint32_t>(theirs.node),
                                theirs.incarnation)
               : shard::node_life::alone;
  recovery_.rejoined(theirs.node_name);
  send_notice(theirs.node);
}

void peer_gate::link_down(links::node_id node, links::lane x) {
  auto& its = peers_[node];
  if (std::exchange(its.up[static_cast<std::size_t>(x)], false)
      && !its.any_up())
    its.changed_at = std::chrono::steady_clock::now();
}

bool peer_gate::has_kept_majority(links::node_id lost) const {
  const auto gone = peers_.find(lost);
  if (gone == peers_.end())
    return false;
  const auto lost_at = gone->second.changed_at;
  if (std::chrono::steady_clock::now() - lost_at < simultaneous_loss)
    return false;
  const auto voters = roster_.active_voters();
  const auto reached =
    std::count_if(voters.begin(), voters.end(), [&](shard::node_id voter) {
      const auto number = static_cast<links::node_id>(voter);
      const auto found = peers_.find(number);
      return number == options_.own.node
             || (found != peers_.end() && found->second.any_up()
                 && found->second.changed_at < lost_at);
    });
  return 2 * static_cast<std::size_t>(reached) > voters.size();
}

// ---- nodes that must stop serving ------------------------------------------

void peer_gate::on_recovery(const links::hello& own,
                            const links::hello& theirs) {
  if (links::supersedes(own.cluster, theirs.cluster))
    return recovery_.met_superseded(protocol::printable(theirs.node_name),
                                    std::chrono::steady_clock::now());
  auto nodes = roster_.list();
  if (nodes.all().empty() && options_.kept_nodes)
    nodes = *options_.kept_nodes;
  // A node that was removed, or has never been a member, cannot stop this one.
  if (roster_.refusal(own, theirs) && !yields_to_lost_node(own, theirs, nodes))
    return;
  supersede(theirs.node_name);
  if (!options_.on_site_promoted || theirs.is_edge
      || !must_rejoin(options_.placement.site, theirs.cluster, nodes))
    return;
  for (const auto& dialed : roster_.peers())
    if (dialed.node == theirs.node && !std::exchange(rejoins_, true))
      options_.on_site_promoted({theirs.node, theirs.node_name, dialed.address},
                                theirs.cluster);
}

void peer_gate::supersede(const std::string& by) {
  if (!recovery_.supersede(by))
    return;
  if (auto* node = shards_.node())
    node->supersede();
  for (const auto& [number, its] : peers_)
    if (its.any_up())
      send_notice(number);
  if (options_.on_superseded)
    options_.on_superseded(by);
}

void peer_gate::send_notice(links::node_id node) {
  const auto& to = peers_[node];
  notice message{.superseded_by = recovery_.superseded_by()};
  if (const auto* state = shards_.node())
    if (const auto first = first_live_incarnation(
          state->records, static_cast<std::uint32_t>(node));
        first && shard::is_before(to.life, *first))
      message.ended_before = *first;
  if (message.superseded_by.empty()
      && message.ended_before == shard::node_life::alone)
    return;
  std::vector<links::letter> letters;
  for (const auto lane : {links::lane::consensus, links::lane::bulk})
    if (to.up[static_cast<std::size_t>(lane)])
      letters.push_back(
        {node, lane, channel_of(letter_kind::notice, 0), encode(message)});
  transport_.send(letters);
}

void peer_gate::take_notice(links::bytes_view bytes) {
  const auto message = decode_notice(bytes);
  auto* node = shards_.node();
  if (!message.superseded_by.empty())
    supersede(message.superseded_by);
  // The log would tell the same, but only after this node has caught up.
  else if (node != nullptr
           && shard::is_before(node->options.life, message.ended_before))
    node->given_up();
}

} // namespace troupe::cluster::members
