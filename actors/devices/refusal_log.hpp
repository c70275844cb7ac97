#pragma once
// Gathers refused logins for the timelines of devices.

#include "devices/changes.hpp"

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::actors {

/// Anybody can be refused under any name, so both its memory and what it passes
/// to the shards are bounded. Thread-safe.
class refusal_log {
public:
  /// A name has at most one event in this time.
  static constexpr std::int64_t interval_ms = 60'000;
  /// Further refusals between two calls of `take` are dropped.
  static constexpr std::size_t notes_max = 1'000;

  void add(devices::timeline_note&& note);
  /// Call it once a second.
  std::vector<devices::timeline_note> take(std::int64_t now_ms);

private:
  std::mutex mutex_; ///< guards the members below
  std::vector<devices::timeline_note> notes_;
  std::unordered_map<std::string, std::int64_t> noted_at_ms_; ///< by name
};

} // namespace troupe::actors
