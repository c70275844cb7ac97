#pragma once
// Connects a group's queue with its shard's commands, backlog and effects.

#include "shard/groups/group_queue.hpp"
#include "shard/groups/group_table.hpp"
#include "shard/state/node_incarnations.hpp"

namespace troupe::shard {

/// A group's queue, with what only this replica knows about it.
struct queued_group {
  group_queue queue;
  /// The messages that the leader has read from the disk for its open offer.
  std::vector<backlog_finds::one> read{};
  std::size_t finished = 0; ///< messages, since the last cursor was proposed
};

/// A view of one group for the time of a command. It keeps
/// `group_state::queued`, which a cluster's groups have from
/// `features::group_queues` on, and a single node's once their strategy hashes.
/// The first three methods work without a queue too.
class group_dispatch {
public:
  group_dispatch(shard_context& context, backlog_store& backlog,
                 group_table& groups, const node_incarnations& nodes,
                 filter_state& row)
    : context_(context),
      backlog_(backlog),
      groups_(groups),
      nodes_(nodes),
      row_(row),
      group_(*row.group) {}

  /// Begins a queue if the group may have one now, and follows a change of the
  /// strategy. @returns whether the group has a queue.
  bool prepare();
  /// Call after the group's members have changed.
  void follow_members();
  void load(const group_queue_row& stored);

  /// Leases a message that has just been stored, or lets it wait.
  void add(std::uint64_t sequence, const message_ptr& message);
  /// The member that has the topic or publisher, if the strategy hashes.
  std::optional<group_taker> member_for(const protocol::message& x) const;
  /// Ends a lease. @returns whether the group has to list it as finished.
  bool finish(std::uint64_t sequence);
  void on(const group_credit_command& x);
  void on(const group_offer_command& x);
  /// On the leader: lists waiting messages if a taker has room for them.
  void offer();
  void offer_page(backlog_finds&& found, const handing_out& asked);
  /// No message of the group waits up to here.
  std::uint64_t handed() const { return queue().handed(last()); }

private:
  group_queue& queue() const { return group_.queued->queue; }
  std::uint64_t last() const;
  std::uint16_t slot_of(const protocol::message& x) const;
  std::size_t room() const;
  std::uint64_t horizon() const;
  group_queue::surroundings surroundings(node_life publisher) const;
  void begin_queue(share_choice choice);
  void set_takers(const live_members& members);
  void set_takers();
  void send(group_queue::grant given, const message_ptr& message);
  group_offer_command list_resident(group_queue::demand wanted);
  bool list(group_offer_command& to, std::uint64_t sequence,
            const protocol::message& message) const;
  void propose(group_offer_command&& x);
  void lease_offered(const group_offer_command& x);

  shard_context& context_;
  backlog_store& backlog_;
  group_table& groups_;
  const node_incarnations& nodes_;
  filter_state& row_;
  group_state& group_;
};

} // namespace troupe::shard
