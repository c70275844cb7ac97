#pragma once
// Finds the connections whose requests the cluster does not answer.

#include "shard/client_ref.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace troupe::actors {

/// A reactor looks at a part of its connections in each step of a second, and
/// at all of them in a round, so requests themselves cost nothing. A request
/// that has waited for a round is stalled if a shard is stuck, or if many
/// `shard_probes` have overtaken it. Otherwise the shards are only slow, and
/// the request goes on waiting. Not thread-safe.
class stalled_requests {
public:
  static constexpr std::size_t steps_per_round = 60;
  static constexpr std::size_t steps_before_probes = 10;
  /// A request needs far fewer commits and reads in sequence.
  static constexpr std::uint64_t passes_until_lost = 40;

  struct verdict {
    std::vector<shard::client_ref> stalled;
    bool needs_probes = false;
  };

  /// Begins the next step. @returns its number within the round.
  std::size_t next_step(std::uint64_t probe_passes) {
    passes_ = probe_passes;
    return ++step_ % steps_per_round;
  }
  /// @param awaited  tells this wait from the connection's other ones.
  void add(shard::client_ref who, std::uint64_t awaited) {
    const wait seen{who, awaited, step_, passes_};
    auto& known =
      waits_.try_emplace(shard::connection_number(who), seen).first->second;
    if (known.awaited != awaited)
      known = seen;
  }
  /// @param awaited_by  returns what a connection waits for now, if anything.
  template <class F>
  verdict check(bool is_shard_stuck, F awaited_by) {
    verdict found;
    std::erase_if(waits_, [&](const auto& entry) {
      const wait& x = entry.second;
      if (awaited_by(x.who) != x.awaited)
        return true;
      if (step_ - x.step >= steps_before_probes)
        found.needs_probes = true;
      if (step_ - x.step < steps_per_round
          || (!is_shard_stuck && passes_ - x.passes < passes_until_lost))
        return false;
      found.stalled.push_back(x.who);
      return true;
    });
    return found;
  }

private:
  struct wait {
    shard::client_ref who;
    std::uint64_t awaited;
    std::size_t step;     ///< in which the wait was first seen
    std::uint64_t passes; ///< of probes, by then
  };

  std::size_t step_ = 0;
  std::uint64_t passes_ = 0;
  std::map<std::uint64_t, wait> waits_; ///< by connection
};

} // namespace troupe::actors
