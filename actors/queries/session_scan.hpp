#pragma once
// Reads offline sessions from a replica.

#include "actors/queries/shard_query.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/state/shard_state_machine.hpp"

#include <deque>
#include <memory>
#include <string>
#include <utility>

namespace troupe::actors {

/// @param row  null if there is no such session.
session_answer describe_session(const session_query& query,
                                const shard::session_row* row,
                                shard::time_point now);

/// Makes one page of offline sessions from the rows in memory and on the disk.
class session_scan {
public:
  /// Copies what the page may need of the rows in memory.
  session_scan(const shard::shard_state_machine& state, sessions_query query,
               shard::time_point now);

  static bool needs_disk() noexcept { return true; }
  /// Call it once, on any thread. @param disk  null if there is none.
  session_page finish(const shard::shard_reader* disk);

private:
  /// Null if the session is connected, deleted or filtered out.
  std::unique_ptr<offline_session> match(const std::string& client_id,
                                         const shard::session_row* row) const;
  /// @returns false if the page ends with this session.
  bool add(const std::string& client_id,
           std::unique_ptr<offline_session>&& session);

  sessions_query query_;
  shard::time_point now_;
  /// All rows in memory behind the cursor, up to `last_`, by client id.
  std::deque<std::pair<std::string, std::unique_ptr<offline_session>>>
    resident_;
  std::string last_; ///< the page cannot go beyond it; empty: no such bound
  session_page page_;
  std::size_t examined_ = 0;
  std::size_t decoded_subscriptions_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace troupe::actors
