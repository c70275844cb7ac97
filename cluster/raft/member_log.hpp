#pragma once
// The log of a shard as every member of the cluster proposes to it.

#include "cluster/raft/raft_log.hpp"

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

namespace troupe::cluster {

/// What a `member_log` needs of its node. Called on the shard's thread, bytes
/// are borrowed.
struct member_callbacks {
  shard::replicated_log::committed committed;
  /// For `raft_log::step` of that node. May be lost, come late or twice.
  std::function<void(shard::node_id to, std::span<const std::uint8_t>)> send;
  /// For `take` of that node. Likewise.
  std::function<void(shard::node_id to, std::span<const std::uint8_t>)>
    hand_over;
  /// The shard's time, for an entry that is about to be logged.
  std::function<shard::time_point()> now;
  std::function<void()> status_changed;
  /// As `raft_callbacks` have them.
  std::function<void(shard::log_index from, shard::log_index to)> fetch;
  std::function<void(shard::node_id to, shard::log_index index,
                     std::uint64_t term)>
    send_state;
  std::function<void(shard::node_id member)> blank;
};

/// Has an entry that is proposed on any node logged by the shard's leader.
/// Until `settle` it is handed over again to whoever leads, so it may be in the
/// log more than once: entries have the life of their node and a number, and
/// count once (`shard_state_machine::begin_entry`). The proposed object stays
/// with its proposer and is never reported as committed.
///
/// One entry at a time, which keeps their order whatever happens to leaders.
class member_log final : public shard::replicated_log {
public:
  /// @param self  this life of the node.
  member_log(shard::node_life self, raft_options options, raft_engine& engine,
             storage::log_store& store, const shard::time_base& times,
             member_callbacks callbacks);

  /// Here, while nothing that was proposed is outstanding.
  shard::log_index propose(shard::entry_ptr entry) override;
  bool leads() const noexcept override { return raft_.leads(); }
  void settle(bool counted) noexcept override;
  std::size_t outstanding() const noexcept override {
    return waiting_ == nullptr ? 0 : 1;
  }
  std::size_t take_size() noexcept override { return raft_.take_size(); }
  void appended(shard::log_index index) override { raft_.appended(index); }

  /// What another node has handed over, as this one leads, or did.
  void take(std::span<const std::uint8_t> entry);
  /// The link to the leader has broken, and what was on its way may be lost.
  void hand_over_again();
  /// To be called about ten times a second, for what got lost otherwise.
  void retry();

  raft_log& raft() noexcept { return raft_; }
  const raft_log& raft() const noexcept { return raft_; }

private:
  raft_callbacks callbacks_of_raft();
  void lost(const shard::entry_ptr& entry);
  void status_changed();

  shard::node_life self_;
  const shard::time_base& times_;
  member_callbacks callbacks_;
  std::uint64_t number_ = 0; ///< of the last entry proposed
  shard::entry_ptr waiting_; ///< proposed and not settled
  shard::entry_ptr offered_; ///< `waiting_` as this node's log has it last
  std::string bytes_;        ///< of `waiting_`; empty: not made yet
  bool lost_ = false;        ///< this leader did not take it
  unsigned retries_ = 0;     ///< since it was handed over
  /// What this leader has proposed for each node: not again in its term.
  struct taken_entry {
    shard::node_life from;
    std::uint64_t number;
    std::uint16_t fences;
    friend bool operator==(const taken_entry&, const taken_entry&) = default;
  };
  std::map<std::uint32_t, taken_entry> taken_; ///< by node
  std::uint64_t term_ = 0;                     ///< of `taken_`
  raft_log raft_;
};

} // namespace troupe::cluster
