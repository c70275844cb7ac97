#pragma once
// Tells which of two clusters a recovery has made of the other.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace troupe::base {

/// A cluster's *beginning* consists of a lineage, a generation and a random
/// rest, from its highest bit to its lowest. A recovery keeps the lineage and
/// takes the next generation, so every node that joins later can prove the
/// recovery too. A restore begins another lineage.
inline constexpr unsigned generation_shift = 20;
inline constexpr unsigned lineage_shift = 28;

constexpr std::uint64_t lineage_of(std::uint64_t beginning) noexcept {
  return beginning >> lineage_shift;
}

/// The rest of a beginning that a site's promotion has made is this mark plus
/// the number of the promoted node. That of another recovery is smaller.
inline constexpr std::uint64_t promotion_mark = 0xFF000;

constexpr std::uint64_t rest_of_beginning(std::uint64_t beginning) noexcept {
  return beginning & ((std::uint64_t{1} << generation_shift) - 1);
}

/// Whether one or more recoveries made the beginning `later` of `earlier`.
/// Within a generation, a promotion supersedes every other recovery, and the
/// promotion of a node with a lower number.
constexpr bool supersedes(std::uint64_t later, std::uint64_t earlier) noexcept {
  // Generations wrap around, and the first one is random.
  const auto ahead = static_cast<std::uint8_t>((later >> generation_shift)
                                               - (earlier >> generation_shift));
  if (later == 0 || earlier == 0 || lineage_of(later) != lineage_of(earlier))
    return false;
  if (ahead != 0)
    return ahead < 128;
  return rest_of_beginning(later) > promotion_mark
         && rest_of_beginning(later) > rest_of_beginning(earlier);
}

/// A superseded node remembers which node has reported the recovery. If a
/// connector's target has, it remembers this prefix and the connector's ID. No
/// node's name has a space.
inline constexpr std::string_view reporting_connector_prefix = "connector ";

/// The history that a node's data belongs to.
struct cluster_history {
  std::uint64_t beginning = 0; ///< 0: the node is in no cluster
  /// Stops the node for good, because `by` reports a superseding beginning. Any
  /// thread may call it, also repeatedly, and it does not wait.
  std::function<void(const std::string& by)> supersede{};
};

} // namespace troupe::base
