#pragma once
// Connects a group's queue with its shard's commands, backlog and effects.

#include "shard/groups/group_assignment.hpp"
#include "shard/groups/group_queue.hpp"

#include <span>

namespace troupe::shard {

/// A group's queue, with what only this replica knows about it.
struct queued_group {
  group_queue queue;
  /// The messages that the leader has read from the disk for its open offer.
  std::vector<backlog_finds::one> read{};
};

/// Keeps `group_state::queued`, which a cluster's groups have from
/// `features::group_queues` on, and a single node's always. A single node
/// stores no queue, and a replay has one without takers.
class group_dispatch final : public group_assignment {
public:
  using group_assignment::group_assignment;

  // These four may be called for a group without a queue.
  /// Whether the group has a queue. A single node's begins here.
  bool applies();
  /// Begins a cluster's queue if the group may have one now, and follows a
  /// change of the strategy.
  void prepare();
  /// Call after the group's members have changed.
  void follow_members();
  void load(const group_queue_row& stored);

  bool add(std::uint64_t sequence, const message_ptr& message) override;
  void add_returned(std::uint64_t sequence,
                    const message_ptr& message) override;
  bool finish(std::uint64_t sequence) override;
  void release(std::uint64_t sequence) override { queue().release(sequence); }
  void on_return(std::uint64_t sequence) override;
  void take_back(std::uint64_t sequence) override;
  void give_up(std::uint64_t up_to) override { queue().give_up(up_to); }
  bool has_waiting() const override { return queue().has_waiting(); }
  std::uint64_t handed() const override { return queue().handed(last()); }
  void offer() override;
  void offer_page(backlog_finds&& found, const handing_out& asked) override;
  void on_credit(const group_credit_command& x) override;
  void on_join(node_life at) override;
  void on_offer(const group_offer_command& x) override;
  void review(bool wakes_all) override { queue().review(wakes_all); }
  std::optional<group_taker>
  member_for(const protocol::message& x) const override;
  lease_terms terms_of(group_lease given) const override;

  group_queue& queue() const { return group_.queued->queue; }

private:
  std::uint64_t last() const;
  std::uint16_t slot_of(const protocol::message& x) const;
  std::size_t room() const;
  group_queue::gates open_gates() const;
  std::uint64_t horizon() const;
  group_queue::surroundings surroundings(node_life publisher) const;
  bool has_live_member() const;
  bool lags_behind_members();
  /// Does nothing if the queue has this strategy, or cannot change it yet.
  void begin_queue(share_choice choice);
  void set_takers(std::span<const group_nodes_row::members_of> nodes);
  void recall(group_taker from, std::uint32_t number);
  group_offer_command list_resident(group_queue::demand wanted);
  bool list(group_offer_command& to, std::uint64_t sequence,
            const protocol::message& message) const;
  void propose(group_offer_command&& x);
  void lease_offered(const group_offer_command& x);
};

} // namespace troupe::shard
