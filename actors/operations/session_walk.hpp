#pragma once
// Visits sessions in steps of bounded work. No function here is for a reactor.

#include "actors/queries/shard_query.hpp"
#include "base/result.hpp"

#include <cstddef>
#include <functional>
#include <string>

namespace troupe::actors {

class reactor;
class session;
struct shared_state;

/// Calls `step` once in each iteration of the reactor until it returns false.
/// The reactor goes on by itself: to wake the caller, and be woken, costs it
/// more than a step.
void in_turns(reactor& on, const std::function<bool()>& step);

/// Calls `visit` for each connected session, on one reactor after the other.
/// @param tenant  empty: all clients.
/// @param visit  returns how many subscriptions it has looked at.
void walk_connected(shared_state& node, const std::string& tenant,
                    const std::function<std::size_t(const session&)>& visit);

/// Reads the offline sessions of each shard by client id, from `query.after`.
/// The pages may have more subscriptions than the query selects.
/// @param take  may narrow the query. It returns false to leave the shard.
/// @returns whether each shard was read to its end.
base::result<bool> walk_offline(
  shared_state& node, sessions_query query,
  const std::function<bool(const session_page&, sessions_query&)>& take);

} // namespace troupe::actors
