#pragma once
// The claims of a node that exceed its share of a shard's `claim_budget`.

#include "shard/command.hpp"

#include <cassert>
#include <map>
#include <utility>

namespace troupe::actors {

/// Claims wait here, where all other commands pass them. They leave in the
/// order of their CONNECTs, so a claim that is made again keeps its place. The
/// caller supplies the time. Not thread-safe.
class claim_gate {
public:
  struct leaving {
    shard::claim_command claim;
    /// It has stopped being fresh here, so the shard would only send it back.
    bool is_late;
  };

  bool empty() const noexcept { return waiting_.empty(); }
  void add(shard::claim_command&& claim, shard::time_point now) {
    assert(claim.arrival.is_known());
    const auto arrival = claim.arrival.at;
    const bool is_late = now > claim.fresh_until;
    waiting_.emplace(arrival, leaving{std::move(claim), is_late});
  }
  leaving take(shard::time_point now) {
    assert(!empty());
    auto next = std::move(waiting_.extract(waiting_.begin()).mapped());
    next.is_late = !next.is_late && now > next.claim.fresh_until;
    return next;
  }

private:
  /// Here, `is_late` says that the claim has come without being fresh.
  std::multimap<shard::time_point, leaving> waiting_;
};

} // namespace troupe::actors
