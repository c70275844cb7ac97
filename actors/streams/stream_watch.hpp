#pragma once
// Wakes the readers of streams on one reactor that have reached the end.

#include "actors/streams/stream_pager.hpp"
#include "actors/streams/stream_tail.hpp"

#include <deque>
#include <map>

namespace troupe::actors {

/// While readers wait, it asks each of their shards once per interval, however
/// many they are. Belongs to its reactor.
class stream_watch final : private net::timing_wheel::timer {
public:
  stream_watch(routing_reactor& on,
               const std::shared_ptr<stream_budget>& budget);
  ~stream_watch() override = default;

  stream_pager& pager() noexcept { return pager_; }
  /// The waiter also wakes when the shard lacks the stream.
  void add(std::uint16_t shard, std::uint64_t stream,
           stream_tail::waiter&& one);

private:
  struct watched_stream {
    stream_tail tail;
    bool is_scanned = false; ///< A query for its topics is under way.
  };
  struct watched_shard {
    std::map<std::uint64_t, watched_stream> streams;
    bool is_asked = false;
  };

  void on_timer() override;
  void arm();
  void ask(std::uint16_t shard);
  /// Reads the topics up to at least the position `last`.
  void scan(std::uint16_t shard, std::uint64_t stream, std::uint64_t last);

  routing_reactor& reactor_;
  stream_pager pager_;
  std::deque<watched_shard> shards_; ///< It grows while scans point into it.
};

} // namespace troupe::actors
