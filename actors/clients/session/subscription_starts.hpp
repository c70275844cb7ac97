#pragma once
// The subscriptions of a durable session whose cursors are not confirmed yet.

#include "actors/routing/subscriber_list.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

namespace troupe::actors {

struct filter_node;

/// A subscription for which shards store messages begins at its cursor. A shard
/// confirms the cursor between the copies that precede it and those that follow
/// it, so until then the subscription that it replaces applies, or none. That
/// leaves no gap, whatever way the copies take. Not thread-safe.
class subscription_starts {
public:
  /// What a subscription applies to a copy.
  struct terms {
    packed_options options = 0;
    std::uint32_t identifier = 0;
  };
  struct start {
    filter_node* node = nullptr; ///< null: It has been removed or replaced.
    std::uint32_t request = 0;   ///< the token of its SUBSCRIBE
    std::size_t awaited = 0;     ///< answers of shards
    bool has_one_shard = false;  ///< Any confirmation then counts for all.
    std::optional<terms> former{};
    std::vector<std::uint16_t> confirmed{}; ///< shards
    bool wants_retained = false;
    std::uint32_t scan = 0; ///< 0: No shard had a retained message.
  };

  bool empty() const noexcept { return by_token_.empty(); }
  /// @param token  names the start in the answers of shards.
  void add(std::uint32_t token, start&& added);
  /// Null if there is none; so below.
  start* find(std::uint32_t token) noexcept;
  start* find(const filter_node& node) noexcept;
  /// The session has given the filter up.
  void remove(const filter_node& node) noexcept;
  /// Counts an answer, and forgets the start after its last one.
  /// @returns the token of the request that awaits the answer.
  std::uint32_t note_answer(std::uint32_t token) noexcept;

  /// @param current  of the session's subscription to `node`.
  /// @returns nothing if no subscription to it applies to the shard's copies.
  std::optional<terms> in_force(const filter_node& node, terms current,
                                std::uint16_t shard) noexcept;

private:
  std::unordered_map<std::uint32_t, start> by_token_;
  std::unordered_map<const filter_node*, std::uint32_t> tokens_;
};

} // namespace troupe::actors
