#include "actors/clients/groups/stall_detector.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

stall_detector::verdict stall_detector::judge(const facts& member,
                                              duration elapsed) noexcept {
  assert(member.window != 0 && member.acknowledged >= acknowledged_);
  auto progress =
    member.acknowledged - std::exchange(acknowledged_, member.acknowledged);
  const auto finished =
    member.finished - std::exchange(finished_, member.finished);
  if (!member.is_window_full) // QoS 0 passes a full window.
    progress = std::max(progress, finished);
  if (progress != 0) {
    // A pause is forgotten after about eight windows.
    const auto memory = 8 * member.window;
    const auto kept = memory - std::min<std::uint64_t>(progress, memory);
    const auto earlier = timeout_ * static_cast<duration::rep>(kept)
                         / static_cast<duration::rep>(memory);
    timeout_ = std::clamp<duration>(std::max(2 * silence_, earlier),
                                    timeout_min, timeout_max);
  }
  const bool is_blocked = member.is_window_full || member.is_socket_full;
  silence_ = is_blocked && progress == 0 ? silence_ + elapsed : duration{};
  if (!is_blocked)
    return verdict::free;
  if (silence_ >= timeout_max)
    return verdict::hung;
  if (silence_ >= timeout_)
    return verdict::overdue;
  return 3 * silence_ >= 2 * timeout_ ? verdict::stalled : verdict::busy;
}

} // namespace troupe::actors
