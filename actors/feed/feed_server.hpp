#pragma once
// The feeds that one replica of a shard sends while it leads.

#include "actors/feed/feed_stream.hpp"

#include <chrono>
#include <map>
#include <span>
#include <utility>
#include <vector>

namespace troupe::actors {

struct node_read {
  shard::node_life from;
  feed_read read;
};

/// Owns the replica's window and one stream for each attached node. The caller
/// supplies the time and carries the messages. Not thread-safe.
class feed_server {
public:
  /// The stream of an incarnation that is over ends after this much silence.
  static constexpr std::chrono::seconds ended_stream_timeout{10};

  feed_server(shard::node_life self, feed_summary summarize)
    : self_(self),
      summarize_(std::move(summarize)) {}
  feed_server(const feed_server&) = delete;
  feed_server& operator=(const feed_server&) = delete;

  feed_window& window() noexcept { return window_; }
  bool is_serving() const noexcept { return is_serving_; }
  /// Nodes can attach only while this replica is the leader.
  void set_serving(bool serves);
  /// The nodes attach again when they next hear of it.
  void close_streams() noexcept {
    streams_.clear();
    totals_ = nullptr;
  }
  /// Each stream sends the latest totals once, ahead of its next entries.
  void announce(shard_totals_ptr latest) { totals_ = std::move(latest); }
  /// Null if none were announced since `close_streams`.
  const shard_totals* totals() const noexcept { return totals_.get(); }

  bool is_attached(shard::node_life life) { return stream_of(life) != nullptr; }
  void receive(feed_request&& request, shard::time_point now);
  bool has_reads() const;
  std::vector<node_read> take_reads();
  /// Sends the answer at `place`, which must not be before `window().place()`.
  void answer(shard::node_life to, feed_place place, read_answer&& what);

  /// Whether a stream waits for a `send` between two entries.
  bool needs_summary() const;
  /// Makes the frames that are due.
  void send(shard::time_point now);
  std::vector<feed_frame> take_frames() { return std::exchange(frames_, {}); }

  /// Messages to that node may have been lost.
  void probe(std::uint32_t node, shard::time_point now);
  /// Trims the window and probes for losses. Call it several times a second.
  /// @param nodes  the incarnations that the shard's state knows.
  void tick(std::span<const shard::applied_row::proposer> nodes,
            shard::time_point now);

private:
  void refuse(const feed_request& request);
  feed_stream* stream_of(shard::node_life life);
  void confirm(std::span<const shard::applied_row::proposer> nodes,
               shard::time_point now);

  shard::node_life self_;
  feed_summary summarize_;
  bool is_serving_ = false;
  feed_window window_;
  shard_totals_ptr totals_;
  std::vector<feed_frame> frames_;
  std::map<std::uint32_t, feed_stream> streams_; ///< by node
};

} // namespace troupe::actors
