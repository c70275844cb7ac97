#pragma once
// A shared group as a work queue: who gets which message, and when.

#include "shard/groups/lease_table.hpp"
#include "shard/state/rows.hpp"

#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace troupe::shard {

struct taker_order {
  bool operator()(group_taker a, group_taker b) const noexcept {
    return a.life != b.life ? a.life < b.life : a.member < b.member;
  }
};

/// Numbers the gates of a split, so that no two strategies share one.
constexpr std::uint64_t group_gate_of(share_choice choice,
                                      std::uint16_t slot) noexcept {
  return std::uint64_t{slot}
         + (choice == share_choice::topic ? group_slots : 0);
}

/// Leases a group's messages to *takers*, each up to its limit. A taker is a
/// node, or one member if the strategy hashes.
///
/// Each message has a *slot*, which is 0 unless the strategy hashes. A slot's
/// messages are leased in order, and a hashed slot has leases of one taker
/// only. Waiting messages take no memory here, since a slot only has a cursor
/// into the backlog.
///
/// A *former* lease has lost its slot to the topic keys of a split. Offers list
/// it, and the cursor of its new slot stops before it until it has ended.
/// Deterministic, and not thread-safe.
class group_queue {
public:
  using taker_row = group_queue_row::taker;
  /// The limit of a new taker, for each of its members.
  static constexpr std::uint32_t first_limit = 64;

  /// The open gates in ascending order. Null: no gate is closed.
  using gates = const std::vector<std::uint64_t>*;

  /// What a choice depends on outside the queue.
  struct surroundings {
    std::size_t room = 0; ///< for further leases of the whole group
    std::function<bool(node_life)> is_slow;
    node_life publisher = node_life::alone; ///< of a new message
    gates open = nullptr;
  };
  struct grant {
    std::uint64_t sequence = 0;
    group_taker to;
  };
  /// The part of the backlog that the next offer should list.
  struct demand {
    std::uint64_t after = 0;
    std::size_t count = 0; ///< 0: only returned messages wait
  };

  /// @param leases      the group's, which only this object may end from now
  /// on.
  /// @param leases_max  is divided among the takers.
  group_queue(lease_table& leases, std::size_t leases_max,
              const group_queue_row& row);
  group_queue_row to_row() const;

  share_choice choice() const noexcept { return choice_; }
  std::size_t leases_max() const noexcept { return leases_max_; }
  bool has_takers() const noexcept { return !takers_.empty(); }
  bool has_open_taker() const {
    return closed_takers().size() < takers_.size();
  }
  bool has_waiting() const noexcept { return !waiting_.empty(); }
  bool is_returned(std::uint64_t sequence) const {
    return returned_.contains(sequence);
  }
  bool is_former(std::uint64_t sequence) const;
  /// No message waits up to the result, which is at most `last`.
  std::uint64_t handed(std::uint64_t last) const;
  std::uint64_t revision() const noexcept { return revision_; }
  /// See `group_queue_row::unlisted_up_to`.
  std::uint64_t unlisted_up_to() const noexcept { return unlisted_up_to_; }
  void note_unlisted(std::uint64_t sequence) noexcept;

  // ---- takers --------------------------------------------------------------

  /// Known takers keep their limits, and the limits in `all` are ignored.
  /// @param first  the least limit of an open taker, for each of its members.
  void set_takers(const std::vector<taker_row>& all,
                  std::uint32_t first = first_limit);
  std::vector<group_taker> closed_takers() const;
  /// @param room  see `group_credit_command::room`.
  void set_room(group_taker of, std::uint32_t room);
  /// Whether others could take the messages that wait on a closed taker's node.
  bool wants_back(group_taker from) const;
  lease_terms terms_of(group_taker to) const;
  std::uint64_t member_with(std::uint64_t sequence) const;
  /// The taker of a hashed slot. There must be one.
  group_taker target_of(std::uint16_t slot) const;

  // ---- messages ------------------------------------------------------------

  /// Leases a new message, or lets it wait.
  std::optional<group_taker> add(std::uint64_t sequence, std::uint16_t slot,
                                 const surroundings& around);
  /// Lets all slots wait for the messages between the two sequences.
  void add_backlog(std::uint64_t after, std::uint64_t last);
  /// Leases returned and listed messages as far as the takers have room.
  std::vector<grant>
  take(const group_offer_command& offer, surroundings around,
       const std::function<bool(std::uint64_t)>& is_unassigned);
  /// The message is finished or refused.
  /// @returns whether it was leased with a hashed slot, whose cursor then
  ///          prevents another lease.
  bool release(std::uint64_t sequence);
  /// A leased message waits again, before the later ones of its slot.
  /// @param rewinds  it has to be listed again, instead of being remembered.
  void take_back(std::uint64_t sequence, bool rewinds);
  void give_up(std::uint64_t up_to);

  // ---- for the leader; no row depends on these -----------------------------

  /// Is cheap unless something has changed that may allow a lease.
  /// @param horizon  slots that have passed this sequence are left out.
  std::optional<demand> next_demand(std::uint64_t horizon,
                                    gates open = nullptr);
  /// The gates of the hashed slots that have finished all messages before
  /// `cut`, in ascending order.
  std::vector<std::uint64_t> finished_gates(std::uint64_t cut) const;
  /// Has `next_demand` look again, also at resting takers if `wakes_all`.
  void review(bool wakes_all = false);
  /// Whether an offer that begins behind `after` has to list the message.
  bool awaits(std::uint64_t sequence, std::uint16_t slot,
              std::uint64_t after) const;

private:
  struct taker : taker_row {
    std::size_t leases = 0; ///< only counted for a single member
    /// It has returned a message, and no offer is made for its sake until it
    /// shows room. Otherwise, the message would circle through the log.
    bool rests = false;
    bool is_awaited = false; ///< A slot waits for its room.
  };
  struct waiting_slot {
    std::uint64_t after = 0; ///< Its messages behind this one wait,
    std::uint64_t last = 0;  ///< up to this one.
    std::size_t returned = 0;
    std::uint64_t held_by = 0; ///< the last former lease that has stopped it
  };
  struct slot_holder {
    group_taker who;
    std::size_t leases = 0;
  };
  using lease_row = group_queue_row::lease;

  const taker* find(group_taker who) const;
  taker* find(group_taker who);
  std::size_t limit_of(const taker& x) const;
  std::size_t leases_of(const taker& x) const;
  std::size_t room_of(const taker& x) const;
  bool is_gated(std::uint16_t slot, gates open) const;
  bool is_draining(std::uint16_t slot, const taker& target) const;
  /// Whether it has enough room for an offer. If not, it becomes awaited.
  bool is_worth_an_offer(taker& x);
  taker* choose(std::uint16_t slot, const surroundings& around);
  void lease(std::uint64_t sequence, std::uint16_t slot, taker& to);
  void remember(const lease_row& given);
  /// @returns the slot and the taker, which may have left.
  std::pair<std::uint16_t, taker*> end_lease(std::uint64_t sequence);
  void forget_served_slots();

  lease_table& leases_;
  std::size_t leases_max_;
  share_choice choice_;
  std::uint64_t revision_, turn_, unlisted_up_to_, keys_;
  std::vector<taker> takers_;
  /// The indexes into `takers_`.
  boost::container::flat_map<group_taker, std::size_t, taker_order> places_;
  boost::unordered_flat_map<std::uint16_t, waiting_slot> waiting_;
  boost::unordered_flat_map<std::uint16_t, slot_holder> holders_;
  /// The leases that have a slot or a member, by sequence.
  boost::unordered_flat_map<std::uint64_t, lease_row> keyed_;
  std::map<std::uint64_t, lease_row> returned_; ///< by sequence
  bool is_changed_ = true;                      ///< since `next_demand`
  std::size_t next_taker_ = 0; ///< whose backlog `next_demand` prefers
};

} // namespace troupe::shard
