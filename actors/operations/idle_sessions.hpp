#pragma once
// Finds and ends idle sessions; see `shard::open_ended`. The calls block, so
// they are not for reactors. They work on any node.

#include "actors/queries/shard_query.hpp"
#include "base/result.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

namespace troupe::actors {

struct shared_state;

/// How long an open-ended session has been offline at least; else nothing.
std::optional<std::chrono::seconds> absence_of(const offline_session& session);
bool is_idle(const session_answer& session);

/// The open-ended sessions that have been offline for longest. Any other one
/// becomes idle after them, so one search serves until they are used up.
/// Not thread-safe.
class idle_sessions {
public:
  using selector = std::function<bool(const offline_session&)>;

  /// @param tenant  empty: the sessions of all tenants and of the head office.
  idle_sessions(shared_state& node, std::string tenant, selector selects = {})
    : node_(node),
      tenant_(std::move(tenant)),
      selects_(std::move(selects)) {}

  /// Ends up to `count` of them, the oldest first. @returns how many have
  /// ended.
  std::size_t end_oldest(std::size_t count, const std::stop_token& stop);

private:
  struct candidate {
    shard::time_point idle_at;
    std::string client_id;
  };

  /// Reads all offline sessions, in pages beside the log.
  void search(const std::stop_token& stop);

  shared_state& node_;
  std::string tenant_;
  selector selects_;
  std::deque<candidate> oldest_;
  /// Before this time, no session that is missing from `oldest_` is idle.
  shard::time_point search_at_ = shard::time_point::min();
};

/// Ends those of the sessions that are idle. @returns how many have ended.
base::result<std::size_t> end_idle(shared_state& node,
                                   const std::vector<std::string>& client_ids);

} // namespace troupe::actors
