#pragma once
// Shared groups of a cluster: which nodes have members, and which messages.

#include "shard/groups/group_table.hpp"
#include "shard/state/node_incarnations.hpp"

#include <set>
#include <vector>

namespace troupe::shard {

class chosen_assignment;
class group_dispatch;

/// The node whose member of a group gets a message.
struct member_node {
  const filter_name* group = nullptr; ///< valid until the next command
  node_life node = node_life::alone;
  std::uint64_t member = 0; ///< as in `group_taker`
};

/// Keeps `group_state::nodes`. Entries of the log decide all of it, so a new
/// leader asks nobody. It assigns the messages that are refused or not stored,
/// and leaves the others to the group's `assignment`.
class cluster_groups {
public:
  cluster_groups(shard_context& context, filter_table& filters,
                 backlog_store& backlog, group_table& groups,
                 node_incarnations& nodes)
    : context_(context),
      filters_(filters),
      backlog_(backlog),
      groups_(groups),
      nodes_(nodes) {}

  void on(group_member_command& x, time_point now);
  void on(group_hand_command& x, time_point now);
  /// Gives a refused QoS 0 message to the next node without storing it.
  void pass_on(const filter_state& row, const group_return_command& x);
  /// Has each replica choose the same node for a new QoS 0 message.
  /// @returns whether there is a member.
  bool publish_unstored(filter_state& row, const message_ptr& message);
  /// On the leader, for a QoS 0 message that skips the log. It changes no row.
  /// @param from  the publisher's node.
  std::vector<member_node> choose_members(const protocol::message& message,
                                          node_life from);
  /// On the leader: decides which nodes get the waiting messages.
  void offer(filter_state& row);
  /// Calls `offer` for all groups with members and waiting messages.
  void offer_all();
  void remove(filter_state& row, const std::string& client_id = {});

  /// Removes a connection from its groups, because its node may be silent.
  void remove_fenced(client_ref former);
  /// Removes the members of node incarnations that are over.
  void end_members();
  /// See `shard_state_machine::ended_with_messages`.
  std::vector<node_life> ended_with_messages();
  /// Takes the messages of a node's earlier incarnations back.
  void give_back(node_life before);

  /// Call after the group's filter is loaded.
  void load(std::uint32_t filter, group_row&& x);
  /// For beginning the group's queue, and for telling it who the members are.
  group_dispatch dispatch(filter_state& row) const;
  chosen_assignment assignment(filter_state& row) const;
  lease_terms terms_of(const filter_state& row, group_lease given) const;

private:
  bool has_messages_to_offer(filter_state& row) const;
  /// The member for a message that is not stored.
  group_taker choose_unstored(filter_state& row, const protocol::message& x,
                              std::uint64_t turn, node_life from) const;
  /// On the leader: proposes nodes for the refused messages that are due.
  void offer_refused(filter_state& row);
  void remove_member(filter_state& row, node_life life,
                     std::uint64_t connection, std::uint32_t grace_s);
  /// What waits for no member any more goes with the last one.
  void remove_if_unused(filter_state& row);
  /// Returns the filter numbers of the groups, ascending as on all replicas.
  std::vector<std::uint32_t> in_order() const;

  shard_context& context_;
  filter_table& filters_;
  backlog_store& backlog_;
  group_table& groups_;
  node_incarnations& nodes_;
  /// Members of incarnations that are over may have messages of these groups.
  std::set<std::uint32_t> bereft_groups_;
  std::set<std::uint32_t> waiting_groups_; ///< that have members
};

} // namespace troupe::shard
