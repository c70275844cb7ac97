#pragma once
// The members of shared groups on this node, and how far behind they are.

#include "actors/queries/shard_query.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::actors {

struct shared_state;

/// One connected client in one of its groups.
struct member_lag {
  shard::filter_name group;
  std::string client_id;
  std::string tenant{}; ///< empty: none
  std::uint64_t unacknowledged = 0;
  std::uint64_t queued = 0;        ///< given to the member, and not sent yet
  std::uint64_t oldest_age_ms = 0; ///< of these two kinds
  double rate = 0;                 ///< finished messages per second
  /// The sequence of its first stored message in flight, or 0. A consumer over
  /// HTTP has none, because its leases end by themselves.
  std::uint64_t first_in_flight = 0;
};

/// Visits only the members, not all clients. It blocks, so it is not for
/// reactors. `use` runs on the caller's thread.
void for_each_member(shared_state& node,
                     const std::function<void(member_lag&&)>& use);
/// @returns all members, those with the most unacknowledged messages first.
std::vector<member_lag> find_members(shared_state& node);

/// Adds the groups that only `members` know of. A single node does not store
/// them, so their backlog is what the members have.
/// @param groups  by share name, then by filter, as is the result.
std::vector<group_summary>
with_unstored_groups(std::vector<group_summary> groups,
                     const std::vector<member_lag>& members);

} // namespace troupe::actors
