#pragma once
// Answers queries from this node's replica of a shard.

#include "actors/queries/shard_query.hpp"
#include "actors/shards/shard_replica.hpp"

#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace troupe::actors {

/// Reads the state machine on the reactor, and the stored rows on a reader
/// thread. Belongs to its reactor.
class query_runner {
public:
  /// @param answered  is called after answers that have waited for the disk,
  ///                  once for all that have arrived together.
  query_runner(shard_replica& replica, std::function<void()> answered);

  /// `done` gets null if the rows are replaced or deleted meanwhile, and this
  /// object may be gone by then.
  void run(const shard_query& query, query_callback done);
  /// Runs the query once the replica has finished the entry at `index`.
  void run_after(shard::log_index index, shard_query&& query,
                 query_callback done);
  /// The replica has finished the entries up to `index`.
  void reached(shard::log_index index);
  /// A snapshot is about to replace the rows. Queries of `run_after` that have
  /// not begun get no answer.
  void abandon();

private:
  struct follow_up {
    std::function<void()> call;
    bool is_due = false;
  };

  shard_replica& replica_;
  /// Disk reads refer to it weakly, and count only if it still exists.
  std::shared_ptr<follow_up> answered_;
  shard::log_index finished_ = 0;
  std::multimap<shard::log_index, std::pair<shard_query, query_callback>>
    waiting_;
};

} // namespace troupe::actors
