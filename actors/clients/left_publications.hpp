#pragma once
// Publications that are on their way when their client has gone.

#include "shard/client_ref.hpp"
#include "shard/state/former_owners.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace troupe::actors {

/// In a cluster: counts their answers, so that the shard of the session can be
/// told when nobody has to be fenced any more. Of one reactor; not thread-safe.
class left_publications {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// @param shard  of the session.
  /// @param count  not 0.
  void add(shard::client_ref who, std::uint16_t shard, std::size_t count,
           time_point now) {
    // What is fenced gets no answer.
    if (now >= sweep_at_) {
      std::erase_if(all_, [&](const auto& x) { return x.second.until <= now; });
      sweep_at_ = now + shard::former_owners::kept_for;
    }
    all_[key_of(who)] = {shard, count, now + shard::former_owners::kept_for};
  }
  /// @returns the shard of the session, if that was the last one.
  std::optional<std::uint16_t> answered(shard::client_ref who) {
    const auto at = all_.find(key_of(who));
    if (at == all_.end() || --at->second.count != 0)
      return std::nullopt;
    return all_.extract(at).mapped().shard;
  }

private:
  struct left {
    std::uint16_t shard = 0;
    std::size_t count = 0;
    time_point until;
  };
  using key = std::pair<std::uint32_t, std::uint16_t>;
  static key key_of(shard::client_ref x) noexcept {
    return {x.slot, x.generation};
  }

  std::map<key, left> all_;
  time_point sweep_at_;
};

} // namespace troupe::actors
