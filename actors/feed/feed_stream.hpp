#pragma once
// One node's attachment to a shard's leader, as the leader sees it.

#include "actors/feed/feed_messages.hpp"
#include "actors/feed/feed_window.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Returns a `feed_reset` for the node, and the items that describe the state.
using feed_summary =
  std::function<std::vector<feed_item>(shard::node_life of, bool is_gap)>;

/// Turns the window and the answers to reads into frames for one node. The
/// caller supplies the time. Not thread-safe.
class feed_stream {
public:
  /// No further entry is sent while so much is not delivered.
  static constexpr std::size_t undelivered_bytes_max = std::size_t{1} << 20;
  static constexpr std::size_t frame_bytes = std::size_t{256} << 10;
  /// Larger frames must not delay Raft's messages.
  static constexpr std::size_t bulk_from_bytes = std::size_t{64} << 10;
  static constexpr std::chrono::milliseconds probe_interval{400};

  /// @param first     has an `attach`, and must be passed to `receive` too.
  /// @param is_local  the node is the leader, so nothing is lost or held back.
  /// @param window, out  outlive the stream. Frames are appended to `out`.
  feed_stream(const feed_request& first, bool is_local,
              const feed_window& window, std::vector<feed_frame>& out);

  shard::node_life life() const noexcept { return life_; }
  std::uint64_t id() const noexcept { return id_; }
  /// The node needs no entry up to this one again.
  shard::log_index confirmed() const noexcept { return confirmed_; }
  shard::time_point heard_at() const noexcept { return heard_at_; }

  /// @returns false if an earlier request was lost, which ends the stream.
  bool receive(feed_request&& request, shard::time_point now);
  /// The reads that may begin. They wait until the replica has caught up with
  /// the node.
  std::vector<feed_read> take_reads();
  bool has_reads() const noexcept { return has_begun_ && !reads_.empty(); }
  void answer(feed_place place, read_answer&& what);

  /// Whether `send` has to be called between two entries.
  bool needs_summary() const noexcept {
    return is_first_ || sent_ < window_.first();
  }
  /// @param totals  are sent unless they were sent before; may be null.
  void send(const feed_summary& summarize, const shard_totals_ptr& totals,
            shard::time_point now);
  /// Has the next `send` make a frame, even an empty one.
  void owe_frame() noexcept { owes_frame_ = true; }
  /// Sends an empty frame on each channel whose last frame is not confirmed, so
  /// that the node notices a loss.
  void probe(shard::time_point now);
  void tick(shard::time_point now);

private:
  bool is_blocked() const noexcept {
    return !is_local_
           && undelivered_bytes_ + next_.bytes >= undelivered_bytes_max;
  }
  void change_routes(const std::vector<route_change>& changes);
  void forget_skipped(shard::log_index up_to);
  void put_summary(const feed_summary& summarize);
  void put_record(const feed_window::record& record);
  void put_answers(feed_place up_to);
  void put(feed_item&& item);
  void finish_frame(bool partial);
  void emit(feed_frame&& frame);

  const feed_window& window_;
  std::vector<feed_frame>& out_;
  shard::node_life life_;
  std::uint64_t id_;
  bool is_local_;
  bool is_first_;
  bool has_begun_ = false; ///< the replica has reached the node's position
  bool owes_frame_ = false;
  shard::log_index sent_;
  shard::log_index confirmed_;
  std::uint64_t requests_ = 0;
  shard::time_point heard_at_{};

  shard_totals_ptr sent_totals_;
  route_set routes_;
  bool filters_ = false;
  /// Copies that no route wanted, until the node confirms their index.
  std::deque<std::pair<shard::log_index, message_copy>> skipped_;
  std::vector<message_copy> late_; ///< of those, what a new route wants
  std::vector<feed_read> reads_;
  std::deque<std::pair<feed_place, read_answer>> answers_; ///< ascending

  feed_frame next_; ///< being filled
  std::uint64_t frames_ = 0;
  std::uint64_t delivered_ = 0;
  std::array<std::uint64_t, 2> last_frame_{}; ///< by `is_bulk`
  std::deque<std::pair<std::uint64_t, std::size_t>> undelivered_; ///< bytes
  std::size_t undelivered_bytes_ = 0;
  std::size_t unasked_bytes_ = 0; ///< since the last `wants_confirmation`
  shard::time_point probe_at_{};
};

} // namespace troupe::actors
