#pragma once
// The address of a client.

#include <cstdint>
#include <functional>

namespace troupe::shard {

/// A node from one of its starts to its end: the number of the node, and how
/// often it has started. What belonged to an earlier life is gone.
enum class node_life : std::uint32_t {
  alone = 0, ///< a node that is no member of a cluster, in whatever life
};

inline constexpr unsigned life_bits = 20;
/// Of a member of a cluster.
inline constexpr std::uint32_t most_nodes = (1U << (32 - life_bits)) - 1;

/// @param node    1 to `most_nodes`
/// @param starts  begins again after a million of them, when nobody remembers
///                the first ones.
constexpr node_life life_of(std::uint32_t node, std::uint64_t starts) noexcept {
  return node_life{
    node << life_bits
    | static_cast<std::uint32_t>(starts & ((1U << life_bits) - 1))};
}
constexpr std::uint32_t node_of(node_life x) noexcept {
  return static_cast<std::uint32_t>(x) >> life_bits;
}
/// Whether `a` is an earlier life of the node that has `b`.
constexpr bool is_before(node_life a, node_life b) noexcept {
  constexpr std::uint32_t starts = (1U << life_bits) - 1;
  const auto later =
    (static_cast<std::uint32_t>(b) - static_cast<std::uint32_t>(a)) & starts;
  return node_of(a) == node_of(b) && later != 0 && later <= starts / 2;
}
/// The one behind `x`.
constexpr node_life next_life(node_life x) noexcept {
  return life_of(node_of(x), static_cast<std::uint32_t>(x) + 1);
}

/// The one before `x`.
constexpr node_life last_life(node_life x) noexcept {
  return life_of(node_of(x), static_cast<std::uint32_t>(x) - 1);
}

/// Names a client (its connection and session): the reactor it lives on and its
/// place there. The generation tells a place's present tenant from its former
/// ones, so a stale reference names no client.
struct client_ref {
  std::uint32_t slot = 0;
  std::uint16_t generation = 0; ///< 0: no client
  std::uint16_t reactor = 0;
  node_life life = node_life::alone; ///< of its node

  explicit operator bool() const noexcept { return generation != 0; }
  friend bool operator==(const client_ref&, const client_ref&) = default;
};

/// Names a client within one incarnation of its node.
constexpr std::uint64_t connection_number(const client_ref& x) noexcept {
  return std::uint64_t{x.slot} << 32 | std::uint64_t{x.generation} << 16
         | x.reactor;
}
/// The inverse of `connection_number`.
constexpr client_ref connection_at(std::uint64_t number,
                                   node_life life) noexcept {
  return {static_cast<std::uint32_t>(number >> 32),
          static_cast<std::uint16_t>(number >> 16),
          static_cast<std::uint16_t>(number), life};
}

} // namespace troupe::shard
