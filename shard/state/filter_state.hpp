#pragma once
// What a shard knows of a filter in memory.

#include "shard/groups/lease_table.hpp"
#include "shard/groups/member_room.hpp"
#include "shard/state/refused_messages.hpp"
#include "shard/state/rows.hpp"

#include <boost/container/devector.hpp>
#include <boost/container/flat_set.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <vector>

namespace troupe::shard {

struct queued_group;

/// Where the members of a group are, and what follows from it.
struct group_nodes {
  std::vector<group_nodes_row::members_of> members;
  std::uint64_t last = 0; ///< these four as in `group_nodes_row`
  std::uint64_t revision = 0;
  std::uint64_t turn = 0;
  share_choice choice = share_choice::turn;
  // Of this replica:
  bool offered = false;            ///< a `group_hand_command` is on its way
  std::uint64_t unlogged_turn = 0; ///< counts the messages that skip the log
};

/// Counts the unfinished messages of a group that have left the memory. The
/// others are in `filter_state::sequences`.
struct evicted_count {
  std::uint64_t messages = 0;
  bool is_complete = true;  ///< false: an older program stored some of them
  std::int64_t in_row = -1; ///< `group_row::unfinished` as it was last written
  void remove(std::uint64_t count) noexcept {
    messages -= std::min(messages, count);
  }
};

/// What a durable group's leader has done, and what is finished.
struct group_state {
  std::uint64_t up_to = 0; ///< as in `group_row`
  std::set<std::uint64_t> open;
  boost::container::flat_set<std::uint64_t> done;
  bool declared = false;
  bool is_gated = false;                           ///< as in `group_row`
  bool gates_keys = false;                         ///< as in `group_row`
  std::vector<std::uint64_t> open_gates;           ///< as in `group_row`
  std::map<std::uint64_t, std::uint32_t> failures; ///< as in `group_row`
  std::uint32_t grace_s = group_row{}.grace_s;
  std::int64_t kept_until_ms = 0; ///< as in `group_row`
  evicted_count evicted;
  /// With a live member, on which node. Alone, a node forgets it at its end.
  lease_table leased;
  refused_messages refused; ///< A single node forgets these at its end too.
  std::uint64_t handed = 0; ///< all up to here are leased, refused or finished
  /// In a cluster, where all of this is equal on every replica; else null.
  std::unique_ptr<group_nodes> nodes;
  /// If set, it replaces `handed`; see `chosen_assignment`.
  std::shared_ptr<queued_group> queued;
  // Of the leader:
  member_room room;
  std::size_t finished_since_cursor = 0; ///< messages, since one was proposed
  bool reading = false;                  ///< waiting messages, from the disk
  bool waits = false;                    ///< for `group_table::retry_later`
  time_point prompt_until{}; ///< see `group_credit_command::is_prompt`
  void finish(std::uint64_t sequence) {
    failures.erase(sequence);
    refused.finish(sequence);
    if (sequence <= up_to)
      open.erase(sequence);
    else
      done.insert(sequence);
  }
  /// Call after the cursor has passed messages that `finish` did not get.
  void forget_finished_failures() {
    std::erase_if(failures,
                  [this](const auto& x) { return finished(x.first); });
  }
  std::uint32_t failures_of(std::uint64_t sequence) const {
    const auto found = failures.find(sequence);
    return found == failures.end() ? 0 : found->second;
  }
  /// Whether a stored message is neither finished, leased nor refused.
  bool is_unassigned(std::uint64_t sequence) const {
    return !finished(sequence) && !leased.contains(sequence)
           && !refused.waiting().contains(sequence);
  }
  /// No message before this sequence is unfinished.
  std::uint64_t first_open() const {
    return open.empty() ? up_to + 1 : *open.begin();
  }
  bool finished(std::uint64_t sequence) const {
    return sequence <= up_to ? !open.contains(sequence)
                             : done.contains(sequence);
  }
};

/// A filter that sessions hold, or a group.
struct filter_state {
  filter_name name;
  filter_row row;
  /// Stored messages that match and are in memory; takes none of it while
  /// there are none.
  boost::container::devector<std::uint64_t> sequences;
  /// How many holders' cursors stand where, of those that are counted.
  std::map<std::uint64_t, std::size_t> cursors;
  std::uint64_t counted = 0;
  std::uint32_t serial = 0;           ///< of this object, as in `counted_in`
  std::uint64_t pages_up_to = 0;      ///< no page has a greater sequence
  std::uint64_t cleaned = 0;          ///< no page has a lower one
  std::unique_ptr<group_state> group; ///< of a shared one
  bool shared() const noexcept { return name.shared(); }
  /// Whether this is a group that has, or had, members in a cluster.
  bool in_cluster() const noexcept {
    return group != nullptr && group->nodes != nullptr;
  }
  bool has_members() const noexcept {
    return in_cluster() && !group->nodes->members.empty();
  }
  /// Whether a holder, a member or a grace period keeps the filter alive.
  bool has_users() const noexcept {
    return row.holders != 0 || has_members()
           || (group != nullptr && group->kept_until_ms != 0);
  }
  bool is_unused() const noexcept {
    return !has_users() && (group == nullptr || !group->is_gated);
  }
};

} // namespace troupe::shard
