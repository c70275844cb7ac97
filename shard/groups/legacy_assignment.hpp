#pragma once
// How a cluster assigned the messages of a group before version 11.

#include "shard/groups/group_assignment.hpp"

namespace troupe::shard {

/// Replays old logs, and ends the leases from them. Its decisions must not
/// change, because a replay has to store the same rows.
class legacy_assignment final : public group_assignment {
public:
  using group_assignment::group_assignment;

  bool add(std::uint64_t sequence, const message_ptr& message) override;
  void add_returned(std::uint64_t sequence,
                    const message_ptr& message) override;
  bool finish(std::uint64_t sequence) override;
  void release(std::uint64_t sequence) override { finish(sequence); }
  void on_return(std::uint64_t sequence) override;
  void take_back(std::uint64_t sequence) override;
  void give_up(std::uint64_t up_to) override;
  bool has_waiting() const override {
    return group_.handed < group_.nodes->last;
  }
  std::uint64_t handed() const override { return group_.handed; }
  void offer() override;
  void offer_page(backlog_finds&& found, const handing_out& asked) override;
  void on_hand(const group_hand_command& x) override;

private:
  /// Whether a node gets only so many leases for each of its members.
  bool has_windows() const;
  /// The node for a new message. All replicas make the same choice.
  /// @returns `node_life::alone` if the message has to wait in the backlog.
  node_life choose_for_new(const protocol::message& x) const;
  /// On the leader: how many waiting messages each node may get.
  member_room room_for_backlog() const;
  /// Extends an offer to the next stored message.
  /// @returns false if no node has room for it.
  bool add_lease(group_hand_command& to, member_room& room,
                 std::uint64_t sequence,
                 const protocol::message& message) const;
  void propose_hand(group_hand_command&& x);
};

} // namespace troupe::shard
