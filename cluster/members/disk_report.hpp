#pragma once
// The condition of a node's disk, as the node reports it to the others.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::cluster::members {

/// A disk that is in several of these states reports the last one.
enum class disk_state : std::uint8_t {
  ok,
  slow,    ///< writes take longer than `cluster.slow_disk_threshold`
  stalled, ///< writes take so long that the node cannot serve clients
  full,    ///< less than `storage.full_space` is free
  failed,  ///< a write found no space; nothing is written until a restart
};

constexpr std::string_view name_of(disk_state state) noexcept {
  switch (state) {
  case disk_state::slow:
    return "slow";
  case disk_state::stalled:
    return "stalled";
  case disk_state::full:
    return "full";
  case disk_state::failed:
    return "failed";
  case disk_state::ok:
    break;
  }
  return "ok";
}

struct disk_report {
  disk_state state = disk_state::ok;
  /// The node's replicas neither send nor receive peer messages.
  bool suspended = false;
  std::chrono::microseconds write_latency{0};
  std::uint64_t free_bytes = 0;
  std::string directory{}; ///< `node.data_dir`
  bool withdrawn = false;  ///< the node serves no clients

  bool is_slow() const noexcept {
    return state == disk_state::slow || state == disk_state::stalled;
  }
  bool is_full() const noexcept {
    return state == disk_state::full || state == disk_state::failed;
  }
  /// Whether the node can be counted on for a majority.
  bool is_usable() const noexcept {
    return !suspended && (state == disk_state::ok || state == disk_state::slow);
  }
};

} // namespace troupe::cluster::members
