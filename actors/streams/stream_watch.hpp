#pragma once
// Lets the readers of streams on one reactor take turns, and wakes those that
// have reached the end.

#include "actors/queries/shard_query.hpp"
#include "net/timing_wheel.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::actors {

class reactor;

/// Like `ask_shard`, but it calls `done` on the reactor `on`, and never at
/// once.
void ask_shard_from(reactor& on, std::uint16_t shard, shard_query query,
                    freshness wanted, query_callback done);

/// While readers wait, it asks each of their shards once per interval, however
/// many they are. Belongs to its reactor.
class stream_watch final : private net::timing_wheel::timer {
public:
  struct waiter {
    std::uint64_t stream = 0;
    std::uint64_t after = 0;         ///< position
    std::weak_ptr<const void> owner; ///< The waiter ends with it.
    /// Is called once, when the shard has a later message or lacks the stream.
    std::function<void()> wake;
  };
  struct page_request {
    shard::stream_read_query query;
    freshness wanted = freshness::recent;
    std::weak_ptr<const void> owner; ///< The request ends with it.
    query_callback done;
  };

  explicit stream_watch(reactor& on);
  ~stream_watch() override = default;
  void add(std::uint16_t shard, waiter&& one);
  /// Only a few requests are with a shard at a time, because the thread that
  /// reads their pages also serves snapshots and the API.
  void read(std::uint16_t shard, page_request&& one);

private:
  struct watched_shard {
    std::vector<waiter> waiters;
    bool is_asked = false;
    std::deque<page_request> requests; ///< The shard has not got these yet.
    std::size_t open_reads = 0;
  };

  void begin_reads(std::uint16_t shard);
  void on_timer() override;
  void arm();
  void ask(std::uint16_t shard);
  void wake(std::uint16_t shard, const std::vector<std::uint64_t>& streams,
            const shard::stream_usages& found);

  reactor& reactor_;
  std::vector<watched_shard> shards_;
};

} // namespace troupe::actors
