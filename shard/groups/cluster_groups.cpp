#include "shard/groups/cluster_groups.hpp"

#include "base/features/groups.hpp"
#include "base/features/takeovers.hpp"
#include "protocol/hash.hpp"
#include "shard/groups/group_dispatch.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::shard {

namespace {

/// So many messages are given to members by one command.
constexpr std::size_t most_at_once = 256;
/// A node with this many leases for each member gets more only if all have.
constexpr std::size_t narrow_window = 256;
/// A node with this many leases for each member gets no more.
constexpr std::size_t wide_window = 1'024;

bool any_node(const group_nodes_row::members_of& /*node*/) { return true; }

/// How many more leases fit into the windows of a node's members.
std::size_t window_left(const group_state& group,
                        const group_nodes_row::members_of& node,
                        std::size_t window) {
  // A stalled node must not use up the leases of the whole group.
  const auto most =
    std::min<std::size_t>(window * node.count, group_table::most_leased
                                                 / group.nodes->members.size());
  return most - std::min(most, group.leased.count_of(node.life));
}

template <class Members>
auto find_life(Members& all, node_life life) {
  return std::find_if(all.begin(), all.end(),
                      [&](const auto& x) { return x.life == life; });
}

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

bool has_messages_to_offer(const group_state& group) {
  const bool has_backlog = group.queued ? group.queued->queue.has_waiting()
                                        : group.handed < group.nodes->last;
  return !group.nodes->members.empty()
         && (has_backlog || !group.refused.waiting().empty());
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

lease_terms cluster_groups::terms_of(const filter_state& row,
                                     group_lease given) {
  if (!row.group->queued)
    return {};
  const auto& queue = row.group->queued->queue;
  return queue.terms_of({given.life, queue.member_with(given.sequence)});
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
  if (has_messages_to_offer(group))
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
      take_back(row, sequence);
    if (!had.empty())
      offer(row);
  }
}

void cluster_groups::take_back(filter_state& row, std::uint64_t sequence) {
  auto& group = *row.group;
  if (group.queued) {
    group.queued->queue.take_back(sequence, false);
    groups_.changed(row);
    return;
  }
  group.leased.erase(sequence);
  group.refused.take(sequence);
  group.handed = std::min(group.handed, sequence - 1);
  ++group.nodes->revision;
  groups_.changed(row);
}

template <class F>
node_life cluster_groups::choose(const group_nodes& of,
                                 const protocol::message& x, std::uint64_t turn,
                                 node_life from, F&& has_room) const {
  const auto is_fast = [&](const group_nodes_row::members_of& y) {
    return has_room(y) && !nodes_.is_slow(y.life);
  };
  // The hashing strategies promise to keep a publisher or topic on one member.
  const bool hashes = is_hashed(of.choice);
  const bool avoids_slow =
    !hashes && std::any_of(of.members.begin(), of.members.end(), is_fast);
  const auto may = [&](const group_nodes_row::members_of& y) {
    return avoids_slow ? is_fast(y) : hashes || has_room(y);
  };
  std::uint64_t members = 0;
  for (const auto& y : of.members)
    members += may(y) ? y.count : 0;
  if (members == 0)
    return node_life::alone;
  if (of.choice == share_choice::local)
    if (const auto at = find_life(of.members, from);
        at != of.members.end() && may(*at))
      return at->life;
  if (of.choice == share_choice::publisher)
    turn = x.publisher();
  else if (of.choice == share_choice::topic)
    turn = context_.options.topic_keys.hash_of(x.topic());
  auto left = turn % members;
  for (const auto& y : of.members) {
    if (!may(y))
      continue;
    if (left < y.count)
      return has_room(y) ? y.life : node_life::alone;
    left -= y.count;
  }
  return node_life::alone;
}

bool cluster_groups::has_windows(const group_nodes& of) const {
  return !is_hashed(of.choice) && context_.has(base::features::group_windows);
}

node_life cluster_groups::choose_for_new(const group_state& group,
                                         const protocol::message& x,
                                         bool kept) const {
  const auto& nodes = *group.nodes;
  if (!kept || !has_windows(nodes))
    return choose(nodes, x, nodes.turn, context_.proposer, any_node);
  const auto within = [&](std::size_t window) {
    return choose(nodes, x, nodes.turn, context_.proposer,
                  [&](const group_nodes_row::members_of& node) {
                    return window_left(group, node, window) != 0;
                  });
  };
  const auto preferred = within(narrow_window);
  return preferred != node_life::alone ? preferred : within(wide_window);
}

member_room cluster_groups::room_for_backlog(const filter_state& row) const {
  const auto& group = *row.group;
  auto room = group.room;
  if (!has_windows(*group.nodes))
    return room;
  // A filter with a wildcard has a window in each shard.
  const auto window =
    protocol::has_wildcard(row.name.filter) ? narrow_window : wide_window;
  for (const auto& node : group.nodes->members)
    room.restrict_to(node.life, window_left(group, node, window));
  return room;
}

// ---- what comes ------------------------------------------------------------

bool cluster_groups::publish(filter_state& row, std::uint64_t sequence,
                             const message_ptr& message, bool kept) {
  auto& group = *row.group;
  auto& nodes = *group.nodes;
  const bool others_wait = group.handed < nodes.last;
  auto queued = dispatch(row);
  const bool has_queue = queued.prepare();
  if (kept)
    nodes.last = sequence;
  groups_.changed(row);
  if (has_queue && kept) {
    queued.add(sequence, message);
    if (group.queued->queue.has_waiting())
      offer(row);
    return !nodes.members.empty();
  }
  if (nodes.members.empty())
    return false;
  if (has_queue) {
    const auto to =
      choose_unstored(row, *message, nodes.turn++, context_.proposer);
    context_.effects.hand_to_node(to.life, row.name.share_name, row.name.filter,
                                  message, {}, 0, {to.member});
    return true;
  }
  const auto to = kept && (others_wait || group_table::room(group) == 0)
                    ? node_life::alone
                    : choose_for_new(group, *message, kept);
  if (to == node_life::alone) {
    offer(row);
    return true;
  }
  ++nodes.turn;
  if (kept) {
    group.handed = sequence;
    group.leased.emplace(sequence, to);
  }
  hand_to(to, row, kept ? sequence : 0, message);
  return true;
}

group_taker cluster_groups::choose_unstored(filter_state& row,
                                            const protocol::message& x,
                                            std::uint64_t turn,
                                            node_life from) const {
  if (row.group->queued)
    if (const auto member = dispatch(row).member_for(x))
      return *member;
  return {choose(*row.group->nodes, x, turn, from, any_node)};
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

void cluster_groups::hand_to(node_life to, const filter_state& row,
                             std::uint64_t sequence,
                             const message_ptr& message) {
  const auto position = sequence == 0
                          ? shard_position{}
                          : shard_position{context_.options.shard, sequence};
  context_.effects.hand_to_node(
    to, row.name.share_name, row.name.filter, message, position,
    row.group->failures_of(sequence), terms_of(row, {sequence, to}));
}

void cluster_groups::lease(filter_state& row, const group_lease& given) {
  row.group->leased.emplace(given.sequence, given.life);
  row.group->room.note_given(given.life);
  const auto* here = backlog_.find(given.sequence);
  hand_to(given.life, row, given.sequence,
          here != nullptr ? *here : message_ptr{});
}

// ---- refused messages ------------------------------------------------------

void cluster_groups::on_refusal(filter_state& row,
                                const group_return_command& x) {
  if (x.sequence == 0) {
    pass_on(row, x);
    return;
  }
  auto& group = *row.group;
  const auto at = group.leased.find(x.sequence);
  if (at == group.leased.end() || at->second != context_.proposer)
    return; // It is finished, or was taken back from that node.
  if (group.queued)
    group.queued->queue.release(x.sequence);
  group.leased.erase(x.sequence);
  group.refused.add(x.sequence, context_.proposer);
  groups_.changed(row);
  offer(row);
}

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
  auto& group = *row.group;
  auto& nodes = *group.nodes;
  if (!has_messages_to_offer(group)) {
    waiting_groups_.erase(row.row.id);
    return;
  }
  waiting_groups_.insert(row.row.id);
  offer_refused(row);
  if (group.queued)
    return dispatch(row).offer();
  if (group.handed >= nodes.last || nodes.offered || group.reading
      || group_table::room(group) == 0 || !context_.effects.leads_shard())
    return;
  auto room = room_for_backlog(row);
  if (std::none_of(nodes.members.begin(), nodes.members.end(),
                   [&](const auto& x) {
                     return room.is_worth_filling(x.life, group.leased.size());
                   })) {
    // A full window needs no timer, because each lease that ends calls `offer`.
    if (std::any_of(nodes.members.begin(), nodes.members.end(),
                    [&](const auto& node) {
                      return group.room.of(node.life) != member_room::unlimited;
                    }))
      groups_.retry_later(row);
    return;
  }
  // Full members would otherwise cost a command for each acknowledgement.
  if (group_table::room(group) < group.leased.size() / 64)
    return;
  const auto most = std::min(most_at_once, group_table::room(group));
  if (group.handed < backlog_.floor()) { // some of it may be on the disk alone
    backlog_wants wants;
    wants.filters.push_back({row.row.id, group.handed});
    wants.up_to = backlog_.floor();
    wants.limit = most;
    wants.most_bytes = backlog_wants::page_bytes;
    group.reading = true;
    groups_.read(std::move(wants), handing_out{row.row.id, backlog_.floor(),
                                               group.handed, nodes.revision});
    return;
  }
  group_hand_command x;
  x.up_to = group.handed;
  auto at =
    std::upper_bound(row.sequences.begin(), row.sequences.end(), group.handed);
  while (at != row.sequences.end() && x.leases.size() < most
         && add_lease(x, group, room, *at, **backlog_.find(*at)))
    ++at;
  if (at == row.sequences.end())
    x.up_to = nodes.last;
  propose_hand(row, std::move(x));
}

bool cluster_groups::add_lease(group_hand_command& to, const group_state& group,
                               member_room& room, std::uint64_t sequence,
                               const protocol::message& message) const {
  if (group.is_unassigned(sequence)) {
    const auto& nodes = *group.nodes;
    const auto turn = nodes.turn + to.leases.size();
    const auto node = choose(nodes, message, turn, node_life::alone,
                             [&](const group_nodes_row::members_of& x) {
                               return room.of(x.life) != 0;
                             });
    if (node == node_life::alone)
      return false;
    room.note_given(node);
    to.leases.push_back({sequence, node});
  }
  to.up_to = sequence;
  return true;
}

void cluster_groups::offer_all() {
  for (const auto id : std::vector<std::uint32_t>{waiting_groups_.begin(),
                                                  waiting_groups_.end()}) {
    auto& row = filters_.at(id);
    if (row.group->queued)
      row.group->queued->queue.review();
    offer(row);
  }
}

void cluster_groups::offer_page(filter_state& row, backlog_finds&& found,
                                const handing_out& asked) {
  auto& group = *row.group;
  auto& nodes = *group.nodes;
  group.reading = false;
  if (nodes.revision != asked.revision || nodes.members.empty()
      || !context_.effects.leads_shard()) {
    offer(row);
    return;
  }
  group_hand_command x;
  x.up_to = group.handed;
  auto room = room_for_backlog(row);
  if (std::all_of(
        found.messages.begin(), found.messages.end(), [&](const auto& one) {
          return add_lease(x, group, room, one.sequence, *one.message);
        }))
    x.up_to = found.more ? found.up_to : asked.floor;
  propose_hand(row, std::move(x));
}

void cluster_groups::propose_hand(filter_state& row, group_hand_command&& x) {
  auto& nodes = *row.group->nodes;
  if (x.up_to <= row.group->handed) { // all became full meanwhile
    groups_.retry_later(row);
    return;
  }
  x.share_name = row.name.share_name;
  x.filter = row.name.filter;
  x.revision = nodes.revision;
  nodes.offered = true;
  context_.effects.propose_next(std::move(x));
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
        lease(*row, given);
    groups_.changed(*row);
    offer(*row);
    return;
  }
  nodes.offered = false;
  if (!group.queued && x.revision == nodes.revision && x.up_to > group.handed) {
    ++nodes.revision;
    nodes.turn += x.leases.size();
    group.handed = x.up_to;
    groups_.changed(*row);
    for (const auto& given : x.leases)
      if (!group.finished(given.sequence)) // else its member was slow to say so
        lease(*row, given);
  }
  offer(*row);
}

} // namespace troupe::shard
