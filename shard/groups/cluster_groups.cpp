#include "shard/groups/cluster_groups.hpp"

#include "base/replayed_features.hpp"
#include "shard/groups/chosen_assignment.hpp"
#include "shard/groups/node_choice.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::shard {

namespace {

/// Whether the connection of each of the node's members is known.
bool lists_all_members(const group_nodes_row::members_of& node) {
  assert(node.connections.size() <= node.count);
  return node.connections.size() == node.count;
}

/// @param connection  0 if it is unknown.
void add_member(group_nodes& to, node_life life, std::uint64_t connection) {
  const auto known = find_life(to.members, life);
  auto& node = known != to.members.end()
                 ? *known
                 : to.members.emplace_back(group_nodes_row::members_of{life});
  ++node.count;
  auto& listed = node.connections;
  const auto at = std::lower_bound(listed.begin(), listed.end(), connection);
  if (connection != 0 && (at == listed.end() || *at != connection))
    listed.insert(at, connection);
}

} // namespace

// ---- members ---------------------------------------------------------------

std::vector<std::uint32_t> cluster_groups::in_order() const {
  std::vector<std::uint32_t> made;
  filters_.for_each_group([&](const filter_state& row) {
    if (row.in_cluster())
      made.push_back(row.row.id);
  });
  std::sort(made.begin(), made.end());
  return made;
}

group_dispatch cluster_groups::dispatch(filter_state& row) const {
  return {context_, backlog_, groups_, nodes_, row};
}

chosen_assignment cluster_groups::assignment(filter_state& row) const {
  return chosen_assignment{context_, backlog_, groups_, nodes_, row};
}

lease_terms cluster_groups::terms_of(const filter_state& row,
                                     group_lease given) const {
  return assignment(filters_.at(row.row.id))->terms_of(given);
}

bool cluster_groups::has_messages_to_offer(filter_state& row) const {
  return row.has_members()
         && (assignment(row)->has_waiting()
             || !row.group->refused.waiting().empty());
}

void cluster_groups::load(std::uint32_t filter, group_row&& x) {
  const auto queue = x.nodes ? std::exchange(x.nodes->queue, {}) : std::nullopt;
  auto& row = groups_.load(filter, std::move(x));
  if (!row.in_cluster())
    return;
  if (queue)
    dispatch(row).load(*queue);
  const auto& group = *row.group;
  if (!group.leased.empty())
    bereft_groups_.insert(row.row.id); // perhaps
  if (has_messages_to_offer(row))
    waiting_groups_.insert(row.row.id);
}

void cluster_groups::on(group_member_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  // Its node may have ended meanwhile, and nobody would tell that it is gone.
  if (x.joins && !nodes_.is_over(x.life)) {
    if (row == nullptr)
      row = &groups_.make({x.share_name, x.filter});
    auto& group = *row->group;
    if (group.nodes == nullptr) {
      // From what all replicas have alike, whatever is in memory here.
      group.nodes = std::make_unique<group_nodes>();
      group.nodes->last = context_.applied.sequence;
      group.handed = group.open.empty() ? group.up_to : *group.open.begin() - 1;
      group.queued.reset();
    }
    auto& nodes = *group.nodes;
    nodes.choice = x.choice;
    if (context_.has(base::features::group_grace))
      group.grace_s = x.grace_s;
    groups_.keep(*row, std::nullopt);
    add_member(nodes, x.life,
               context_.has(base::features::fenced_takeovers) ? x.connection
                                                              : 0);
    // All shards then choose the same node for a publisher.
    if (is_hashed(x.choice) && context_.has(base::features::group_windows))
      std::sort(nodes.members.begin(), nodes.members.end(),
                [](const auto& a, const auto& b) { return a.life < b.life; });
    group.room.forget(x.life); // the new one has room
    group.refused.member_joined(x.life);
    dispatch(*row).follow_members();
    assignment(*row)->on_join(x.life);
    groups_.changed(*row);
    offer(*row);
  } else if (!x.joins && row != nullptr && row->in_cluster()) {
    remove_member(*row, x.life, x.connection, x.grace_s);
  }
  context_.effects.subscribed(x.who, x.token);
}

void cluster_groups::remove_member(filter_state& row, node_life life,
                                   std::uint64_t connection,
                                   std::uint32_t grace_s) {
  auto& nodes = *row.group->nodes;
  const auto at = find_life(nodes.members, life);
  if (at == nodes.members.end())
    return;
  if (std::erase(at->connections, connection) == 0 && lists_all_members(*at))
    return; // A fence has removed it.
  groups_.changed(row);
  if (--at->count == 0) {
    nodes.members.erase(at);
    ++nodes.revision;
  }
  dispatch(row).follow_members();
  groups_.begin_grace(row, grace_s);
  remove_if_unused(row);
}

void cluster_groups::remove_fenced(client_ref former) {
  const auto connection = connection_number(former);
  std::set<std::uint32_t> joined; // in the same order on all replicas
  filters_.for_each_group([&](const filter_state& row) {
    if (!row.in_cluster())
      return;
    const auto& all = row.group->nodes->members;
    const auto at = find_life(all, former.life);
    // The node reports the departure too, which would remove an unlisted
    // member.
    if (at != all.end() && lists_all_members(*at)
        && std::binary_search(at->connections.begin(), at->connections.end(),
                              connection))
      joined.insert(row.row.id);
  });
  for (const auto id : joined)
    remove_member(filters_.at(id), former.life, connection,
                  filters_.at(id).group->grace_s);
}

void cluster_groups::remove(filter_state& row, const std::string& client_id) {
  waiting_groups_.erase(row.row.id);
  groups_.remove(row, client_id);
}

void cluster_groups::remove_if_unused(filter_state& row) {
  if (row.is_unused())
    remove(row);
  else
    offer(row);
}

void cluster_groups::end_members() {
  for (const auto id : in_order()) {
    auto& row = filters_.at(id);
    auto& group = *row.group;
    if (std::any_of(group.leased.begin(), group.leased.end(),
                    [&](const auto& x) { return nodes_.is_over(x.second); }))
      bereft_groups_.insert(id);
    if (std::erase_if(group.nodes->members,
                      [&](const auto& x) { return nodes_.is_over(x.life); })
        == 0)
      continue;
    ++group.nodes->revision;
    dispatch(row).follow_members();
    groups_.changed(row);
    groups_.begin_grace(row, group.grace_s);
    remove_if_unused(row);
  }
}

std::vector<node_life> cluster_groups::ended_with_messages() {
  std::vector<node_life> made;
  std::erase_if(bereft_groups_, [&](std::uint32_t id) {
    bool any = false;
    if (const auto* row = filters_.with_id(id))
      for (const auto& [sequence, life] : row->group->leased)
        if (nodes_.is_over(life)) {
          any = true;
          made.push_back(nodes_.proposer_of(life).life);
        }
    return !any;
  });
  std::sort(made.begin(), made.end());
  made.erase(std::unique(made.begin(), made.end()), made.end());
  return made;
}

void cluster_groups::give_back(node_life before) {
  for (const auto id : in_order()) {
    auto& row = filters_.at(id);
    std::vector<std::uint64_t> had;
    for (const auto& [sequence, life] : row.group->leased)
      if (is_before(life, before))
        had.push_back(sequence);
    for (const auto sequence : had)
      assignment(row)->take_back(sequence);
    if (!had.empty())
      offer(row);
  }
}

// ---- what comes ------------------------------------------------------------

bool cluster_groups::publish_unstored(filter_state& row,
                                      const message_ptr& message) {
  if (!row.has_members())
    return false;
  const auto to =
    choose_unstored(row, *message, row.group->nodes->turn++, context_.proposer);
  context_.effects.hand_to_node(to.life, row.name.share_name, row.name.filter,
                                message, {}, 0, {to.member});
  return true;
}

group_taker cluster_groups::choose_unstored(filter_state& row,
                                            const protocol::message& x,
                                            std::uint64_t turn,
                                            node_life from) const {
  if (const auto member = assignment(row)->member_for(x))
    return *member;
  return {
    choose_node(context_, nodes_, *row.group->nodes, x, turn, from, any_node)};
}

std::vector<member_node>
cluster_groups::choose_members(const protocol::message& message,
                               node_life from) {
  std::vector<member_node> chosen;
  filters_.for_each_matching_group(message.topic(), [&](filter_state& row) {
    if (!row.in_cluster() || row.group->nodes->members.empty())
      return;
    const auto to =
      choose_unstored(row, message, row.group->nodes->unlogged_turn++, from);
    chosen.push_back({&row.name, to.life, to.member});
  });
  return chosen;
}

// ---- refused messages ------------------------------------------------------

// After its first refusal the message visits the nodes in ascending order, so
// its way ends although the shard remembers nothing about it.
void cluster_groups::pass_on(const filter_state& row,
                             const group_return_command& x) {
  const auto from = context_.proposer;
  auto next = node_life::alone;
  for (const auto& node : row.group->nodes->members)
    if ((x.passed_on ? node.life > from : node.life != from)
        && (next == node_life::alone || node.life < next))
      next = node.life;
  if (next == node_life::alone)
    context_.effects.dropped(protocol::drop_reason::not_allowed, 1);
  else
    context_.effects.hand_to_node(next, row.name.share_name, row.name.filter,
                                  x.message, {}, 1, {});
}

void cluster_groups::offer_refused(filter_state& row) {
  auto& group = *row.group;
  auto& refused = group.refused;
  if (refused.waiting().empty() || !context_.effects.leads_shard())
    return;
  const auto& nodes = *group.nodes;
  // The message may be on the disk. Always taking the first node also keeps a
  // publisher or a topic on one member.
  const bool hashes = is_hashed(nodes.choice);
  const auto most = group_table::room_for_refused(group);
  group_hand_command x;
  std::vector<node_life> candidates;
  for (auto at = refused.due().begin();
       at != refused.due().end() && x.leases.size() < most;) {
    const auto sequence = *at++;
    candidates.clear();
    for (const auto& node : nodes.members)
      if (!refused.was_refused_by(sequence, node.life))
        candidates.push_back(node.life);
    if (candidates.empty()) {
      refused.rest(sequence);
      continue;
    }
    std::erase_if(candidates,
                  [&](node_life life) { return group.room.of(life) == 0; });
    if (candidates.empty()) {
      groups_.retry_later(row);
      break;
    }
    x.leases.push_back(
      {sequence, candidates[hashes ? 0 : sequence % candidates.size()]});
  }
  groups_.retry_refused_later(row);
  if (x.leases.empty())
    return;
  x.share_name = row.name.share_name;
  x.filter = row.name.filter;
  refused.is_offering = true;
  context_.effects.propose_next(std::move(x));
}

// ---- what waits ------------------------------------------------------------

void cluster_groups::offer(filter_state& row) {
  if (!has_messages_to_offer(row)) {
    waiting_groups_.erase(row.row.id);
    return;
  }
  waiting_groups_.insert(row.row.id);
  offer_refused(row);
  assignment(row)->offer();
}

void cluster_groups::offer_all() {
  for (const auto id : std::vector<std::uint32_t>{waiting_groups_.begin(),
                                                  waiting_groups_.end()}) {
    auto& row = filters_.at(id);
    assignment(row)->review(false);
    offer(row);
  }
}

void cluster_groups::on(group_hand_command& x, time_point) {
  auto* row = filters_.find_group(x.share_name, x.filter);
  if (row == nullptr || !row->in_cluster())
    return;
  auto& group = *row->group;
  auto& nodes = *group.nodes;
  if (x.up_to == 0 && !x.leases.empty()) {
    group.refused.is_offering = false;
    for (const auto& given : x.leases)
      if (find_life(nodes.members, given.life) != nodes.members.end()
          && group.refused.take(given.sequence))
        assignment(*row)->lease(given, backlog_.find(given.sequence));
    groups_.changed(*row);
  } else {
    nodes.offered = false;
    assignment(*row)->on_hand(x);
  }
  offer(*row);
}

} // namespace troupe::shard
