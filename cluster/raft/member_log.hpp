#pragma once
// A replica's log, which takes the entries of all nodes while it leads.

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
  /// An entry from `offer` may not be committed.
  shard::replicated_log::lost lost;
  /// A node's entry is about to be logged. It may `offer` an entry of its own,
  /// which then comes first. May be empty.
  std::function<void(const shard::entry_ptr&)> logging;
  /// The shard's time, for an entry that is about to be logged.
  std::function<shard::time_point()> now;
  std::function<void()> status_changed;
  /// As `raft_callbacks` have them.
  std::function<void(shard::log_index from, shard::log_index to)> fetch;
  std::function<void(shard::node_id to, shard::log_index index,
                     std::uint64_t term)>
    send_state;
  std::function<void(shard::node_id member)> blank;
  decltype(raft_callbacks::send_append) send_append;
};

/// Gives each entry of an `entry_submitter` the shard's time, and proposes it
/// to Raft. Repetitions from another node are dropped within a term.
class member_log {
public:
  /// @param self  this life of the node.
  member_log(shard::node_life self, raft_options options, raft_engine& engine,
             storage::log_store& store, const shard::time_base& times,
             member_callbacks callbacks);

  /// Takes an entry of this node, which leads.
  void offer(const shard::entry_ptr& entry);
  /// Takes an entry of another node, if this one leads.
  /// @throws shard::record_error  if the entry is malformed.
  void take(std::span<const std::uint8_t> entry);

  raft_log& raft() noexcept { return raft_; }
  const raft_log& raft() const noexcept { return raft_; }

private:
  raft_callbacks callbacks_of_raft();
  void lost(const shard::entry_ptr& entry);

  shard::node_life self_;
  const shard::time_base& times_;
  member_callbacks callbacks_;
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
