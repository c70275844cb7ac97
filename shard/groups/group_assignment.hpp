#pragma once
// What decides which node or member gets the stored messages of a group.

#include "shard/groups/group_table.hpp"
#include "shard/state/node_incarnations.hpp"

namespace troupe::shard {

/// A view of one group for the time of a command. `chosen_assignment` says
/// which implementation a group has.
class group_assignment {
public:
  group_assignment(shard_context& context, backlog_store& backlog,
                   group_table& groups, const node_incarnations& nodes,
                   filter_state& row)
    : context_(context),
      backlog_(backlog),
      groups_(groups),
      nodes_(nodes),
      row_(row),
      group_(*row.group) {}

  /// Leases a message that has just been stored, or lets it wait.
  /// @returns whether messages wait.
  virtual bool add(std::uint64_t sequence, const message_ptr& message) = 0;
  /// Adds a message that a member has returned before it was stored.
  virtual void add_returned(std::uint64_t sequence,
                            const message_ptr& message) = 0;
  /// Ends a lease. @returns whether the group has to list it as finished.
  virtual bool finish(std::uint64_t sequence) = 0;
  /// Ends the lease of a refused message.
  virtual void release(std::uint64_t sequence) = 0;
  /// The proposing node has returned a stored message.
  virtual void on_return(std::uint64_t sequence) = 0;
  /// A leased message waits again, because its node has ended.
  virtual void take_back(std::uint64_t sequence) = 0;
  virtual void give_up(std::uint64_t up_to) = 0;

  virtual bool has_waiting() const = 0;
  /// No message of the group waits up to here.
  virtual std::uint64_t handed() const = 0;
  /// On the leader: gives waiting messages to those that have room for them.
  virtual void offer() = 0;
  /// Continues `offer` with the result of its disk read.
  virtual void offer_page(backlog_finds&& found, const handing_out& asked) = 0;

  // The implementation that lacks a concept ignores its events.
  virtual void on_credit(const group_credit_command& /*x*/) {}
  /// A cluster's node has a new member, which is to share the others' lines.
  virtual void on_join(node_life /*at*/) {}
  virtual void on_offer(const group_offer_command& /*x*/) {}
  virtual void on_hand(const group_hand_command& /*x*/) {}
  /// See `group_queue::review`.
  virtual void review(bool /*wakes_all*/) {}
  /// The member that has the topic or publisher, if the strategy hashes.
  virtual std::optional<group_taker>
  member_for(const protocol::message& /*x*/) const {
    return std::nullopt;
  }
  virtual lease_terms terms_of(group_lease /*given*/) const { return {}; }

  /// Leases a message that the leader has chosen a node for, and sends it.
  /// @param message  null if only the disk has it.
  void lease(group_lease given, const message_ptr* message) {
    group_.leased.emplace(given.sequence, given.life);
    group_.room.note_given(given.life);
    send(given, message);
  }

protected:
  ~group_assignment() = default;

  void send(group_lease given, const message_ptr* message) {
    static const message_ptr on_disk; // The node reads it.
    context_.effects.hand_to_node(
      given.life, row_.name.share_name, row_.name.filter,
      message != nullptr ? *message : on_disk,
      {context_.options.shard, given.sequence},
      group_.failures_of(given.sequence), terms_of(given));
  }

  shard_context& context_;
  backlog_store& backlog_;
  group_table& groups_;
  const node_incarnations& nodes_;
  filter_state& row_;
  group_state& group_;
};

} // namespace troupe::shard
