#pragma once
// Tells a group's member that has stopped from one that is slow.

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace troupe::actors {

/// Measures how long a member that can be sent nothing has been silent. Taking
/// its messages away changes their order, so a member that has lately paused
/// and gone on may pause twice as long (ADR 63). The caller supplies the time.
/// Not thread-safe.
class stall_detector {
public:
  using duration = std::chrono::steady_clock::duration;
  static constexpr std::chrono::milliseconds timeout_min{1'500};
  static constexpr std::chrono::seconds timeout_max{15};

  enum class verdict : std::uint8_t {
    free,    ///< It can be sent a message.
    busy,    ///< It cannot, but it goes on.
    stalled, ///< It has been silent for most of its timeout, and gets no more.
    overdue, ///< Its unsent messages go to idle members.
    hung,    ///< After `timeout_max`, they also go to busy members.
  };
  struct facts {
    std::size_t window = 1;
    bool is_window_full = false;
    bool is_socket_full = false;
    std::uint64_t acknowledged = 0; ///< all acknowledgements so far
    std::uint64_t finished = 0;     ///< also counts what was sent at QoS 0
  };

  /// @param elapsed  since the last call.
  verdict judge(const facts& member, duration elapsed) noexcept;

private:
  duration silence_{};
  duration timeout_ = timeout_min;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t finished_ = 0;
};

} // namespace troupe::actors
