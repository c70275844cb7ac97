#pragma once
// Decides on a shard's leader which nodes an acknowledgement waits for.

#include "actors/feed/feed_stream.hpp"
#include "actors/feed/late_nodes.hpp"
#include "shard/state/rows.hpp"

#include <functional>
#include <span>
#include <vector>

namespace troupe::actors {

/// With several shards, a message is acknowledged when the nodes of its QoS 1
/// and 2 subscribers have delivered it, so that no later message overtakes it
/// through another shard (ADR 47). The caller supplies the time. Not
/// thread-safe.
class delivery_watch {
public:
  /// A node confirms the frames that nobody waits for only at its next tick.
  static constexpr std::chrono::milliseconds wait_min{250};

  delivery_watch(feed_streams& streams, const feed_window& window,
                 const term_proof& proof)
    : streams_(streams),
      window_(window),
      proof_(proof) {}

  /// @param wait  with 0, no acknowledgement waits.
  void configure(std::chrono::milliseconds wait,
                 bool has_other_shards) noexcept {
    wait_ = wait;
    has_other_shards_ = has_other_shards;
  }
  /// A node is distant if its confirmations take this long.
  std::chrono::milliseconds distance_min() const noexcept {
    return std::max(wait_, wait_min) / 10;
  }
  /// @param nodes  the incarnations that the shard's state knows.
  void set_nodes(std::span<const shard::applied_row::proposer> nodes,
                 shard::time_point now);
  /// Call it several times a second, also on a follower.
  /// @param has_no_clients  tells the standby nodes and those that have ended.
  /// @returns the nodes that were waited for until now, and are late.
  std::vector<std::uint32_t>
  review(bool leads, late_nodes& shared,
         const std::function<bool(std::uint32_t)>& has_no_clients,
         shard::time_point now);

  bool awaits(shard::node_life life) const noexcept;
  bool is_far_behind(shard::node_life life) const noexcept;
  /// Likewise, but false for a node that has caught up and is on probation.
  bool is_still_far_behind(shard::node_life life) const noexcept;
  /// Whether publishers should pause, or else the voter will be far behind.
  bool is_backed_up(shard::node_life life) const noexcept;
  /// Nobody waits for that node because of the entries up to the result.
  /// @param node  may be `delivery_note::all_nodes`.
  shard::log_index delivered_by(std::uint32_t node) const;
  /// Calls `f(node)` for each node that may still have to deliver a message of
  /// that entry. The publisher's node delivers it before the acknowledgement.
  template <class F>
  void for_each_awaited(std::string_view topic, shard::log_index index,
                        shard::node_life publisher, F&& f) const {
    for (const auto& one : peers_) {
      if (one.life == publisher || !awaits(one))
        continue;
      const auto* stream = find_stream(streams_, one.life);
      if (stream == nullptr
          || (stream->delivered_index() < index && stream->wants(topic, true)))
        f(shard::node_of(one.life));
    }
  }

private:
  struct peer {
    shard::node_life life = shard::node_life::alone;
    /// When it was last attached, or could not have been.
    shard::time_point attached_at{};
    lateness seen = lateness::none; ///< by the last review
    lateness level = lateness::none;
    bool has_clients = true;
    bool has_caught_up = false;
    bool is_backed_up = false;
  };

  bool awaits(const peer& one) const noexcept {
    return has_other_shards_ && wait_.count() != 0 && one.has_clients
           && one.level == lateness::none;
  }
  const peer* find(shard::node_life life) const noexcept;
  bool has_thin_line(const peer& one, late_nodes& shared,
                     shard::time_point now) const;
  bool has_long_queue(const peer& one, shard::time_point now) const;
  lateness measure(peer& one, shard::time_point now) const;

  feed_streams& streams_;
  const feed_window& window_;
  const term_proof& proof_;
  bool has_other_shards_ = false;
  std::chrono::milliseconds wait_{0};
  std::vector<peer> peers_;
};

} // namespace troupe::actors
