#pragma once
// Gives the messages of durable shared groups to their members.

#include "shard/groups/cluster_groups.hpp"

namespace troupe::shard {

/// Tracks which messages of a group are finished, and passes the other events
/// to the group's `group_assignment`. It offers a single node's refused
/// messages.
class group_delivery {
public:
  group_delivery(shard_context& context, filter_table& filters,
                 backlog_store& backlog, backlog_cleaner& cleaner,
                 group_table& groups, cluster_groups& cluster)
    : context_(context),
      filters_(filters),
      backlog_(backlog),
      cleaner_(cleaner),
      groups_(groups),
      cluster_(cluster) {}

  void on(group_online_command& x, time_point now);
  void on(group_done_command& x, time_point now);
  void on(group_return_command& x, time_point now);
  void on(group_failure_command& x, time_point now);
  void on(group_cursor_command& x, time_point now);
  void on(group_credit_command& x, time_point now);
  void on(group_offer_command& x, time_point now);

  /// Delivers a new message, which is stored already if it is `kept`.
  /// @returns whether the group keeps it or has a member.
  bool publish(filter_state& row, std::uint64_t sequence,
               const message_ptr& message, bool kept);
  /// Delivers a message without storing it. @returns whether there is a member.
  bool publish_unlogged(const filter_state& row, const message_ptr& message);

  filter_state& make(const filter_name& name) { return groups_.make(name); }
  void remove(filter_state& row, const std::string& client_id) {
    cluster_.remove(row, client_id);
  }
  void set_declared(filter_state& row, bool declared);
  /// Finishes the messages up to a sequence, except those that members have.
  void give_up(filter_state& row, std::uint64_t up_to);

  /// Asks the members of groups again whose retry is due.
  void retry(time_point now);
  /// Proposes a cursor for each group that has finished messages.
  void sum_up_all();
  void answer(backlog_finds&& found);

  /// Gives waiting and refused messages to members that have room.
  void offer(filter_state& row);

private:
  /// On a single node: offers the refused messages that are due.
  void offer_refused(filter_state& row, group_dispatch& queue);
  void offer_refused_page(filter_state& row, const backlog_finds& found,
                          const handing_out& asked);
  void set_aside(filter_state& row, std::uint64_t sequence);
  void finish(filter_state& row, std::uint64_t sequence);
  void sum_up(filter_state& row);

  shard_context& context_;
  filter_table& filters_;
  backlog_store& backlog_;
  backlog_cleaner& cleaner_;
  group_table& groups_;
  cluster_groups& cluster_;
};

} // namespace troupe::shard
