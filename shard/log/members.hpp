#pragma once
// The replicas of a shard's log.

#include <cstdint>
#include <vector>

namespace troupe::shard {

/// A node among those that have shards.
enum class node_id : std::uint64_t { none = 0 };

/// Who has a replica. A majority of the voters decides; learners only follow.
struct log_members {
  std::vector<node_id> voters;   ///< ascending
  std::vector<node_id> learners; ///< likewise
  friend bool operator==(const log_members&, const log_members&) = default;
};

/// A place in a log, and what a replica has to know of the entries up to there
/// that has none of them.
struct log_start {
  std::uint64_t index = 0; ///< of the last of these entries; 0: there are none
  std::uint64_t term = 0;  ///< of that entry
  log_members members;     ///< as they are there
  friend bool operator==(const log_start&, const log_start&) = default;
};

/// One change at a time, and new voters through a learner that has caught up:
/// so any two majorities have a node in common, and none waits for a node that
/// has nothing yet.
struct member_change {
  enum class what : std::uint8_t {
    promote = 0, ///< a learner becomes a voter
    remove = 1,
    demote = 2, ///< a voter becomes a learner; the log has it as `add_learner`
    add_learner = 3, ///< the core's own numbers (`ConfChangeType`)
  };
  what kind = what::add_learner;
  node_id node = node_id::none;
};

/// The members after a change that was committed.
void change_members(log_members& members, const member_change& x);

} // namespace troupe::shard
