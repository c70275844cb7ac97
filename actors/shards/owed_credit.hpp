#pragma once
// The credit that a shard has to return to reactors.

#include "actors/shards/reactor.hpp"

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::actors {

/// A command uses its reactor's credit until its entry is applied. This class
/// follows the commands from the proposer's queue into the entries in flight.
class owed_credit {
public:
  /// Reactor `from` has sent `commands`, which are queued.
  void add(std::uint16_t from, std::size_t commands) {
    queued_.push_back({from, static_cast<std::uint32_t>(commands)});
  }
  /// All queued commands are in a new entry.
  void propose_all() { entries_.push_back(std::exchange(queued_, {})); }
  /// The oldest `commands` are in a new entry. It does no harm if some of
  /// them are the shard's own.
  void propose(std::size_t commands) {
    auto& entry = entries_.emplace_back();
    auto at = queued_.begin();
    for (; at != queued_.end() && commands != 0; ++at) {
      const auto part =
        static_cast<std::uint32_t>(std::min<std::size_t>(at->count, commands));
      entry.push_back({at->from, part});
      commands -= part;
      at->count -= part;
      if (at->count != 0)
        break;
    }
    queued_.erase(queued_.begin(), at);
  }
  /// The commands of all entries are queued again.
  void take_back() {
    for (; !entries_.empty(); entries_.pop_back())
      queued_.insert(queued_.begin(), entries_.back().begin(),
                     entries_.back().end());
  }
  /// Returns the credit of the oldest entry.
  void repay(shared_state& node) {
    assert(!entries_.empty());
    for (const auto& x : entries_.front())
      if (node.credits.to_shards(x.from).give_back(x.count))
        node.reactors[x.from]->wake();
    entries_.erase(entries_.begin());
  }

private:
  struct debt {
    std::uint16_t from; ///< reactor
    std::uint32_t count;
  };

  std::vector<debt> queued_;
  std::vector<std::vector<debt>> entries_;
};

} // namespace troupe::actors
