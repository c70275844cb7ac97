#pragma once
// Recognizes the unlogged messages that a node has had already.

#include "actors/feed/feed_items.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <cstdint>
#include <map>

namespace troupe::actors {

/// Remembers the last number for each origin and `order_key`. One number for
/// the whole origin would not do, because a leader relays some messages and
/// returns others. A set of numbers would let an old message, for which this
/// node had no route, follow a newer one. Not thread-safe.
class repetition_filter {
public:
  /// The messages of one node incarnation in one shard.
  class origin {
  public:
    /// Notes a relayed message. @returns false if it is a repetition.
    bool take(const numbered_message& one, const protocol::topic_keys& keys);

  private:
    friend repetition_filter;
    shard::node_life life_ = shard::node_life::alone;
    std::uint64_t floor_ = 0;
    boost::unordered_flat_map<std::uint64_t, std::uint64_t> last_; ///< by key
    std::size_t trim_at_ = 0;
  };

  /// Takes the floor of `copies`. Null: a later incarnation of their node has
  /// published since, so they are too late.
  origin* origin_of(const relayed_copies& copies);
  /// Whether the node has had this message, or a later one, without the log.
  bool has_had(const repeated_copy& logged,
               const protocol::topic_keys& keys) const;

private:
  std::map<std::uint32_t, origin> origins_; ///< by node
};

} // namespace troupe::actors
