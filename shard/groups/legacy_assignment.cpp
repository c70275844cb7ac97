#include "shard/groups/legacy_assignment.hpp"

#include "base/replayed_features.hpp"
#include "shard/groups/node_choice.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

/// So many messages are given to members by one command.
constexpr std::size_t most_at_once = 256;
/// A node with this many leases for each member gets more only if all have.
constexpr std::size_t narrow_window = 256;
/// A node with this many leases for each member gets no more.
constexpr std::size_t wide_window = 1'024;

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

} // namespace

// ---- new and leased messages -----------------------------------------------

bool legacy_assignment::has_windows() const {
  return !is_hashed(group_.nodes->choice)
         && context_.has(base::features::group_windows);
}

node_life legacy_assignment::choose_for_new(const protocol::message& x) const {
  const auto& nodes = *group_.nodes;
  if (!has_windows())
    return choose_node(context_, nodes_, nodes, x, nodes.turn,
                       context_.proposer, any_node);
  const auto within = [&](std::size_t window) {
    return choose_node(context_, nodes_, nodes, x, nodes.turn,
                       context_.proposer,
                       [&](const group_nodes_row::members_of& node) {
                         return window_left(group_, node, window) != 0;
                       });
  };
  const auto preferred = within(narrow_window);
  return preferred != node_life::alone ? preferred : within(wide_window);
}

bool legacy_assignment::add(std::uint64_t sequence,
                            const message_ptr& message) {
  const auto to = has_waiting() || group_table::room(group_) == 0
                    ? node_life::alone
                    : choose_for_new(*message);
  group_.nodes->last = sequence;
  if (to == node_life::alone)
    return true;
  ++group_.nodes->turn;
  group_.handed = sequence;
  group_.leased.emplace(sequence, to);
  send({sequence, to}, &message);
  return false;
}

void legacy_assignment::add_returned(std::uint64_t sequence,
                                     const message_ptr& /*message*/) {
  group_.nodes->last = sequence;
}

bool legacy_assignment::finish(std::uint64_t sequence) {
  if (group_.leased.erase(sequence) != 0)
    groups_.changed(row_);
  return true;
}

void legacy_assignment::on_return(std::uint64_t sequence) {
  if (sequence > context_.applied.sequence || group_.finished(sequence))
    return;
  if (const auto at = group_.leased.find(sequence); at != group_.leased.end())
    group_.room.note_full(at->second);
  take_back(sequence);
}

void legacy_assignment::take_back(std::uint64_t sequence) {
  group_.leased.erase(sequence);
  group_.refused.take(sequence);
  group_.handed = std::min(group_.handed, sequence - 1);
  ++group_.nodes->revision;
  groups_.changed(row_);
}

void legacy_assignment::give_up(std::uint64_t up_to) {
  if (group_.handed >= up_to)
    return;
  group_.handed = up_to;
  ++group_.nodes->revision;
}

// ---- waiting messages ------------------------------------------------------

member_room legacy_assignment::room_for_backlog() const {
  auto room = group_.room;
  if (!has_windows())
    return room;
  // A filter with a wildcard has a window in each shard.
  const auto window =
    protocol::has_wildcard(row_.name.filter) ? narrow_window : wide_window;
  for (const auto& node : group_.nodes->members)
    room.restrict_to(node.life, window_left(group_, node, window));
  return room;
}

void legacy_assignment::offer() {
  auto& nodes = *group_.nodes;
  if (group_.handed >= nodes.last || nodes.offered || group_.reading
      || group_table::room(group_) == 0 || !context_.effects.leads_shard())
    return;
  auto room = room_for_backlog();
  if (std::none_of(nodes.members.begin(), nodes.members.end(),
                   [&](const auto& x) {
                     return room.is_worth_filling(x.life, group_.leased.size());
                   })) {
    // A full window needs no timer, because each lease that ends calls `offer`.
    if (std::any_of(
          nodes.members.begin(), nodes.members.end(), [&](const auto& node) {
            return group_.room.of(node.life) != member_room::unlimited;
          }))
      groups_.retry_later(row_);
    return;
  }
  // Full members would otherwise cost a command for each acknowledgement.
  if (group_table::room(group_) < group_.leased.size() / 64)
    return;
  const auto most = std::min(most_at_once, group_table::room(group_));
  if (group_.handed < backlog_.floor()) { // some of it may be on the disk alone
    backlog_wants wants;
    wants.filters.push_back({row_.row.id, group_.handed});
    wants.up_to = backlog_.floor();
    wants.limit = most;
    wants.most_bytes = backlog_wants::page_bytes;
    group_.reading = true;
    groups_.read(std::move(wants), handing_out{row_.row.id, backlog_.floor(),
                                               group_.handed, nodes.revision});
    return;
  }
  group_hand_command x;
  x.up_to = group_.handed;
  auto at = std::upper_bound(row_.sequences.begin(), row_.sequences.end(),
                             group_.handed);
  while (at != row_.sequences.end() && x.leases.size() < most
         && add_lease(x, room, *at, **backlog_.find(*at)))
    ++at;
  if (at == row_.sequences.end())
    x.up_to = nodes.last;
  propose_hand(std::move(x));
}

bool legacy_assignment::add_lease(group_hand_command& to, member_room& room,
                                  std::uint64_t sequence,
                                  const protocol::message& message) const {
  if (group_.is_unassigned(sequence)) {
    const auto& nodes = *group_.nodes;
    const auto turn = nodes.turn + to.leases.size();
    const auto node =
      choose_node(context_, nodes_, nodes, message, turn, node_life::alone,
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

void legacy_assignment::offer_page(backlog_finds&& found,
                                   const handing_out& asked) {
  auto& nodes = *group_.nodes;
  group_.reading = false;
  if (nodes.revision != asked.revision || nodes.members.empty()
      || !context_.effects.leads_shard()) {
    offer();
    return;
  }
  group_hand_command x;
  x.up_to = group_.handed;
  auto room = room_for_backlog();
  if (std::all_of(found.messages.begin(), found.messages.end(),
                  [&](const auto& one) {
                    return add_lease(x, room, one.sequence, *one.message);
                  }))
    x.up_to = found.more ? found.up_to : asked.floor;
  propose_hand(std::move(x));
}

void legacy_assignment::propose_hand(group_hand_command&& x) {
  auto& nodes = *group_.nodes;
  if (x.up_to <= group_.handed) { // all became full meanwhile
    groups_.retry_later(row_);
    return;
  }
  x.share_name = row_.name.share_name;
  x.filter = row_.name.filter;
  x.revision = nodes.revision;
  nodes.offered = true;
  context_.effects.propose_next(std::move(x));
}

void legacy_assignment::on_hand(const group_hand_command& x) {
  auto& nodes = *group_.nodes;
  if (x.revision != nodes.revision || x.up_to <= group_.handed)
    return;
  ++nodes.revision;
  nodes.turn += x.leases.size();
  group_.handed = x.up_to;
  groups_.changed(row_);
  for (const auto& given : x.leases)
    if (!group_.finished(given.sequence)) // else its member was slow to say so
      lease(given, backlog_.find(given.sequence));
}

} // namespace troupe::shard
