#pragma once
// The credit that a shard has to return to reactors.

#include "actors/routing/reactor.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A command uses its reactor's credit until its entry is applied. This class
/// follows the commands from the proposer's queue into the pending entry.
class owed_credit {
public:
  /// Reactor `from` has sent `commands`, which are queued.
  void add(std::uint16_t from, std::size_t commands) {
    queued_.push_back({from, static_cast<std::uint32_t>(commands)});
  }
  /// All queued commands are in the pending entry.
  void propose_all() { pending_ = std::exchange(queued_, {}); }
  /// The oldest `commands` are in the pending entry. It does no harm if some of
  /// them are the shard's own.
  void propose(std::size_t commands) {
    pending_.clear();
    auto at = queued_.begin();
    for (; at != queued_.end() && commands != 0; ++at) {
      const auto part =
        static_cast<std::uint32_t>(std::min<std::size_t>(at->count, commands));
      pending_.push_back({at->from, part});
      commands -= part;
      at->count -= part;
      if (at->count != 0)
        break;
    }
    queued_.erase(queued_.begin(), at);
  }
  /// The commands of the pending entry are queued again.
  void take_back() {
    queued_.insert(queued_.begin(), pending_.begin(), pending_.end());
    pending_.clear();
  }
  /// Returns the credit of the pending entry.
  void repay(shared_state& node) {
    for (const auto& x : std::exchange(pending_, {}))
      if (node.credits.to_shards(x.from).give_back(x.count))
        node.reactors[x.from]->wake();
  }

private:
  struct debt {
    std::uint16_t from; ///< reactor
    std::uint32_t count;
  };

  std::vector<debt> queued_;
  std::vector<debt> pending_;
};

} // namespace troupe::actors
