#pragma once
// The nodes that take their feeds too slowly to be waited for.

#include "protocol/types.hpp"
#include "shard/client_ref.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>

namespace troupe::actors {

enum class lateness : std::uint8_t {
  none,
  late,       ///< The acknowledgements of logged messages do not wait for it.
  far_behind, ///< Nothing waits for it, although it may then miss messages.
};

/// All shards of a node share what they find, so that publishers wait for a
/// late node only once. Thread-safe.
class late_nodes {
public:
  /// A node is waited for again when it has been prompt for this long.
  static constexpr std::chrono::seconds probation{10};
  /// A node has caught up when no shard has seen it late for this long.
  static constexpr std::chrono::milliseconds recovery{500};

  struct verdict {
    lateness level = lateness::none;
    bool is_new = false; ///< The node was waited for until now.
    bool has_caught_up = false;
  };

  /// Records what one shard sees now, and returns what all have seen lately.
  verdict review(shard::node_life life, lateness seen,
                 protocol::time_point now) {
    const std::lock_guard guard(mutex_);
    auto& known = nodes_[shard::node_of(life)];
    if (shard::is_before(life, known.life)) // The node has restarted.
      return {lateness::far_behind};
    if (known.life != life)
      known = {life};
    const bool is_new = seen != lateness::none && now >= known.late_until;
    if (seen != lateness::none)
      known.late_until = now + probation;
    if (seen == lateness::far_behind)
      known.behind_until = now + probation;
    return {now < known.behind_until ? lateness::far_behind
            : now < known.late_until ? lateness::late
                                     : lateness::none,
            is_new, now + probation - recovery >= known.late_until};
  }

  /// A shard sees at its tick that the node's line is full.
  /// @returns for how long it has been, less a tenth of the time in between.
  protocol::time_point::duration note_full_line(shard::node_life life,
                                                protocol::time_point now) {
    using duration = protocol::time_point::duration;
    constexpr duration tick = std::chrono::milliseconds{100};
    const std::lock_guard guard(mutex_);
    auto& known = nodes_[shard::node_of(life)];
    if (const auto passed = now - known.full_at; passed > duration{}) {
      known.full_for =
        std::clamp<duration>(known.full_for - passed / 10, {}, probation)
        + std::min(passed, tick);
      known.full_at = now;
    }
    return known.full_for;
  }

private:
  struct record {
    shard::node_life life = shard::node_life::alone;
    protocol::time_point late_until = protocol::time_point::min();
    protocol::time_point behind_until = protocol::time_point::min();
    protocol::time_point full_at{};
    protocol::time_point::duration full_for{};
  };

  std::mutex mutex_;
  std::map<std::uint32_t, record> nodes_; ///< by node
};

} // namespace troupe::actors
