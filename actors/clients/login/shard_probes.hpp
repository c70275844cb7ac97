#pragma once
// Tells slow shards from stuck ones, while a request waits for long.

#include "shard/client_ref.hpp"

#include <chrono>
#include <cstdint>
#include <vector>

namespace troupe::actors {

class routing_reactor;
struct queue_heads;

/// A probe is a command without effect and a read behind it, which wait in the
/// same queues as the requests of clients. A pass ends when each shard has
/// answered one probe. For a cluster; belongs to its reactor's thread.
class shard_probes {
public:
  /// A shard is stuck if its probe waits, and its oldest entry or read has not
  /// changed for this long.
  static constexpr std::chrono::seconds stuck_after{45};

  explicit shard_probes(routing_reactor& on) : reactor_(on) {}

  /// Begins a pass, or checks the shards that it waits for. Once a second.
  void advance();
  /// Abandons the present pass.
  void stop();
  std::uint64_t passes() const noexcept { return passes_; }
  bool is_any_stuck() const;

private:
  using time_point = std::chrono::steady_clock::time_point;
  struct head {
    std::uint64_t id = 0;
    time_point since{};
  };
  struct probe {
    shard::client_ref question{}; ///< nobody: the shard has answered
    head entry{};
    head read{};
    time_point sent_at{};
  };

  void send(std::uint16_t number);
  void inspect(std::uint16_t number);
  void note_heads(std::uint16_t number, const queue_heads& heads);

  routing_reactor& reactor_;
  std::vector<probe> probes_; ///< by shard; empty between passes
  std::uint64_t passes_ = 0;
};

} // namespace troupe::actors
