#pragma once
// The live messages of one session that wait for its retained ones.

#include "protocol/client_session.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace troupe::actors {

/// Keeps the messages in the order of their arrival, and says which one gives
/// way when the client is too slow (ADR 76). Not thread-safe.
class held_messages {
public:
  struct amount {
    std::size_t messages = 0;
    std::size_t bytes = 0;
    /// @param limit  has 0 for a measure without a limit.
    bool reaches(amount limit) const noexcept {
      return (limit.messages != 0 && messages >= limit.messages)
             || (limit.bytes != 0 && bytes >= limit.bytes);
    }
  };

  /// Whether the message has an order with those of a session's backlog.
  static bool is_ordered(const protocol::outbound& x) noexcept {
    return x.is_stored
           || std::min(x.qos, x.message->qos()) != protocol::qos::at_most_once;
  }

  std::span<const protocol::outbound> all() const noexcept {
    return std::span{messages_}.subspan(first_);
  }
  std::size_t bytes() const noexcept { return bytes_; }
  /// The messages for which `is_ordered` holds.
  amount ordered() const noexcept { return ordered_; }

  /// Whether the message at this position is here, and has RETAIN.
  bool has_retained(protocol::shard_position at) const {
    return retained_.contains({at.shard, at.sequence});
  }

  void push(protocol::outbound&& x);
  /// There must be a message.
  protocol::outbound take_first();

  /// The search has cost the client the time for such a message, so one more
  /// may wait without the client being too slow.
  void excuse(const protocol::message& x) noexcept {
    ++excused_.messages;
    excused_.bytes += x.memory();
  }
  /// What waits beyond the excused amount, apart from the newest message.
  amount excess() const noexcept;
  /// Takes the first or else the last message, if it may be dropped.
  /// @param drops_any  also a first message with QoS 1 or 2 may be.
  std::optional<protocol::outbound> give_way(bool drops_any);

  /// False only if no message precedes this position. It takes constant time.
  /// @param was_split  positions in shard 0 compare with those of all shards.
  bool may_have_older(protocol::shard_position position,
                      bool was_split) const noexcept;
  /// Moves a retained message behind those of its topic that precede
  /// `position`. It looks at every message.
  /// @returns the message, or null if there are none and it was not moved.
  const protocol::message* put_behind_older(protocol::shard_position position,
                                            protocol::outbound& retained,
                                            bool was_split);
  /// Moves ordered messages ahead of the others, up to the first ordered one
  /// for which `waits` holds.
  template <class F>
  void advance_ordered(F&& waits) {
    const auto rest = std::span{messages_}.subspan(first_);
    const auto end = std::ranges::find_if(
      rest, [&](const auto& x) { return is_ordered(x) && waits(x); });
    std::stable_partition(rest.begin(), end, is_ordered);
  }

private:
  void note_added(const protocol::outbound& x);
  protocol::outbound take(protocol::outbound& x) noexcept;

  std::vector<protocol::outbound> messages_;
  std::size_t first_ = 0; ///< Those before it have been taken.
  std::size_t bytes_ = 0;
  amount ordered_;
  amount excused_;
  std::vector<std::uint64_t> lowest_; ///< sequence that was held, by shard
  std::set<std::pair<std::uint16_t, std::uint64_t>> retained_; ///< positions
};

} // namespace troupe::actors
