#pragma once
// A node's end of one shard's feed.

#include "actors/feed/frame_queue.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace troupe::actors {

/// Keeps the node attached to the shard's leader, with its position, routes and
/// open reads. It needs no replica. The caller supplies the time and carries
/// the messages. Not thread-safe.
class feed_client {
public:
  static constexpr std::size_t routes_per_request = 2'048;
  /// Further reads wait here, because the leader holds a page for each one. A
  /// read with long names counts several times. This is for all shards.
  /// Searches for retained messages have as much again, so no other read waits
  /// for them.
  static constexpr std::size_t sent_reads_max = 2'048;
  static constexpr std::chrono::milliseconds probe_interval{250};
  /// An idle node could otherwise miss that the leader has closed its stream.
  static constexpr std::chrono::seconds keep_alive_interval{2};
  static constexpr std::chrono::seconds route_expiry_interval{1};

  struct open_read {
    client_ref who;
    feed_query query;
    std::size_t sent_as = 0; ///< its part of `sent_reads_max`; 0: not sent
  };

  feed_client(shard::node_life self, std::uint64_t route_seed)
    : self_(self),
      route_seed_(route_seed) {}

  /// Sets the number of shards, which divide `sent_reads_max`.
  void share_among(std::size_t shards) noexcept { shards_ = shards; }
  /// Before the first frame: the node knows the shard's state at this index, so
  /// it takes no summary of an older one.
  void start_at(shard::log_index index) noexcept { start_ = index; }
  /// Before the first attachment: the node needs no summary of the entries up
  /// to this one.
  void continue_after(shard::log_index index) noexcept {
    frames_.set_position(index);
  }
  /// The last entry whose items have arrived.
  shard::log_index position() const noexcept {
    return frames_.position().value_or(start_);
  }
  /// Attaches to the leader if it or its term is new. With node 0, none is
  /// known, and the present attachment stays.
  void follow(std::uint32_t leader, std::uint64_t term);
  /// The receiver of `take_requests`; 0 if no leader was ever known.
  std::uint32_t leader() const noexcept { return leader_; }
  /// The present attachment, once the leader has answered it; else 0.
  std::uint64_t open_stream() const noexcept {
    return has_frames_ ? stream_ : 0;
  }

  void change_route(route_change change);
  /// The query is sent to each leader until `finish_read`. @returns its id.
  std::uint32_t read(client_ref who, feed_query&& query);
  /// Nullopt if the read has had its answer.
  std::optional<open_read> finish_read(std::uint32_t id);
  /// The id of the read that has waited longest, or 0.
  std::uint32_t oldest_read() const noexcept {
    return reads_.empty() ? 0 : reads_.begin()->first;
  }
  /// After a gap, an answer may be older than the summary before it. This asks
  /// again under new ids for all but `shard_query`s, which have no place.
  void renew_reads();

  void receive(feed_frame&& frame);
  bool has_items() const noexcept { return !frames_.empty(); }
  std::optional<feed_item> next_item() { return frames_.pop(); }

  std::vector<feed_request> take_requests(shard::time_point now);
  /// Has the next request ask for a frame, which reveals any loss.
  void probe() noexcept { wants_frame_ = true; }
  /// Call it several times a second.
  /// @param awaits_entry  the node waits for the outcome of a proposal.
  void tick(bool awaits_entry, shard::time_point now);

private:
  enum class phase : std::uint8_t {
    detached,  ///< until the next tick or leader
    attaching, ///< the first request is not sent
    uploading, ///< the leader lacks routes, and sends all copies
    attached,
  };

  bool is_local() const noexcept { return leader_ == shard::node_of(self_); }
  void attach();
  void tell_leader(route_change change);
  void put_routes(feed_request& request);
  void put_reads(feed_request& request);
  std::optional<feed_request> next_request();

  shard::node_life self_;
  std::uint64_t route_seed_;
  shard::log_index start_ = 0;
  std::uint32_t leader_ = 0;
  std::uint64_t term_ = 0;
  bool knows_leader_ = false;
  phase phase_ = phase::detached;
  std::uint64_t stream_ = 0;
  frame_queue frames_;
  bool has_frames_ = false; ///< in this stream
  std::uint64_t round_ = 0; ///< the latest of its frames; see `term_proof`

  std::uint64_t requests_ = 0;
  std::uint64_t arrived_ = 0;     ///< the last request that the leader has
  std::uint64_t last_routes_ = 0; ///< the last request with an attach or routes
  std::uint64_t confirmed_ = 0;   ///< the last `feed_request::delivered`
  bool confirms_ = false;
  bool wants_frame_ = false;
  shard::time_point sent_at_{};

  route_table routes_;
  std::deque<route_change> unsent_routes_;
  shard::time_point expire_at_ = shard::time_point::min();
  std::map<std::uint32_t, open_read> reads_; ///< by id
  struct read_queue {
    std::deque<std::uint32_t> unsent;
    std::size_t sent = 0; ///< the sum of `open_read::sent_as`
  };
  read_queue& queue_of(const feed_query& query) noexcept;
  read_queue searches_;
  read_queue other_reads_;
  std::size_t shards_ = 16;
  std::uint32_t last_read_ = 0;
};

} // namespace troupe::actors
