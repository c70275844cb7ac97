#pragma once
// Whose process has ended, or may as well have.

#include "shard/client_ref.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::cluster::members {

/// What the leader of shard 0 makes of the silence of other nodes. It gives a
/// node up that it has not heard for longer than a lease lasts: before, the
/// node may have clients. No clock of its own; not thread-safe.
class lives {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// @param span  as that of `lease`.
  explicit lives(std::chrono::milliseconds span) : span_(span) {}

  /// Anything came from that node.
  void heard(std::uint32_t from) { all_[from].just_heard = true; }
  /// The node's incarnations before this one serve no clients, as the node
  /// itself has said. A refused connection is no such proof.
  void ended(shard::node_life before);

  /// To be called several times a second.
  /// @param leads  whether it is for this node to decide. What was before it
  ///               led does not count: an earlier leader may have heard of a
  ///               node that this one has not.
  /// @param begun  lives that are not over yet, of other nodes.
  /// @returns those of `begun` that are over.
  std::vector<shard::node_life>
  tick(time_point now, bool leads, const std::vector<shard::node_life>& begun);

private:
  struct node {
    std::chrono::nanoseconds silent{0};
    shard::node_life ended_before = shard::node_life::alone;
    bool just_heard = false; ///< since the last tick, perhaps a moment ago
  };
  std::chrono::milliseconds span_;
  std::optional<time_point> ticked_;
  std::map<std::uint32_t, node> all_;
};

// ---- what all nodes are told of it ------------------------------------------

/// Keys of the records (`cluster::shared_records`), one for each node that ever
/// was given up: its lives before the one that the value says are over.
inline constexpr std::string_view ended_prefix = "ended/";
std::string ended_key(std::uint32_t node);
std::string ended_value(shard::node_life before);
/// @returns nullopt if it is not what `ended_value` writes.
std::optional<shard::node_life> read_ended(std::string_view value);

} // namespace troupe::cluster::members
