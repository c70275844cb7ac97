#pragma once
// Lets the readers of streams on one reactor take turns with the shards and
// with the node's memory.

#include "actors/queries/shard_query.hpp"
#include "actors/streams/stream_budget.hpp"
#include "net/timing_wheel.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::actors {

class routing_reactor;

/// Like `ask_shard`, but it calls `done` on the reactor `on`, and never at
/// once.
void ask_shard_from(routing_reactor& on, std::uint16_t shard, shard_query query,
                    freshness wanted, query_callback done);

/// Passes requests for pages to the shards in their order, while the
/// `stream_budget` has room. Belongs to its reactor.
class stream_pager final : private net::timing_wheel::timer {
public:
  struct page_request {
    shard::stream_read_query query;
    freshness wanted = freshness::recent;
    std::weak_ptr<const void> owner; ///< The request ends with it.
    query_callback done;
  };
  /// Lets a reader give up its pages, and is told whether others lack room.
  /// @returns whether the reader still has pages.
  using review = std::function<bool(bool is_short)>;

  stream_pager(routing_reactor& on,
               const std::shared_ptr<stream_budget>& budget);
  ~stream_pager() override = default;

  const std::shared_ptr<stream_account>& account() const noexcept {
    return account_;
  }
  /// Only a few requests are with a shard at a time, because the thread that
  /// reads their pages also serves snapshots and the API.
  void read(std::uint16_t shard, page_request&& one);
  /// Calls `one` about ten times a second, until it returns false.
  void add_review(review&& one);

private:
  struct shard_reads {
    /// The shard has not got these yet. The numbers ascend over all shards.
    std::deque<std::pair<std::uint64_t, page_request>> waiting;
    std::size_t open = 0;
    std::uint16_t shard = 0;
  };

  /// The shard with the oldest request that could begin, or null.
  shard_reads* next_shard();
  void begin_reads();
  void arm();
  void on_timer() override;

  routing_reactor& reactor_;
  const stream_budget& budget_;
  std::shared_ptr<stream_account> account_;
  std::deque<shard_reads> shards_; ///< It grows while reads point into it.
  std::vector<review> reviews_;
  std::uint64_t requests_ = 0;
  std::uint64_t shortages_ = 0; ///< as of the last review
  /// A page may exceed its limit by one message, of lately about this size.
  std::size_t message_bytes_ = 0;
};

} // namespace troupe::actors
