#pragma once
// How full the queue of a group's member is, for the reactors that send to it.

#include "actors/clients/groups/stall_detector.hpp"
#include "actors/routing/subscription_index.hpp"
#include "protocol/types.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::actors {

/// The sender of a group's message decides whether a member has room, and the
/// member then has to take it. A message that the member passed on instead
/// would arrive behind newer ones.
///
/// Stored messages fill at most half of the queue, which leaves the rest to the
/// session's other subscriptions. If they are *paced*, they also fill at most
/// two windows. A stalled member has no room for them. Thread-safe. A session
/// has one for all its groups, and retires it through the `reclaimer`.
class member_load {
public:
  using time_point = std::chrono::steady_clock::time_point;

  // ---- for the member's reactor --------------------------------------------

  /// @param length, bytes  the limits of the session's queue; 0: no limit.
  /// @param window         how many messages may be unacknowledged.
  void set_limits(std::size_t length, std::size_t bytes,
                  std::size_t window) noexcept {
    window_ = std::max<std::size_t>(window, 1);
    count_.limit = length;
    bytes_.limit = bytes;
  }
  /// @param drops  whether the operator has set one of those limits.
  void set_drops(bool drops) noexcept { drops_ = drops; }
  void set_queue(std::size_t length, std::size_t bytes) noexcept {
    // The cache line stays shared while the member keeps up.
    if (count_.queued != length || bytes_.queued != bytes) {
      count_.queued = length;
      bytes_.queued = bytes;
    }
  }
  /// A member that withholds a suspect and has no witness for it counts as
  /// idle, and is not paced (ADR 64).
  void set_seeks_witness(bool seeks) noexcept {
    if (seeks_witness_ != seeks)
      seeks_witness_ = seeks;
  }
  /// @param now  is the same throughout an iteration of the reactor.
  void note_ack(time_point now) noexcept {
    acknowledged_.store(acknowledged() + 1, std::memory_order_relaxed);
    acks_ = std::exchange(acked_at_, now) == now ? acks_ + 1 : 1;
    if (acks_ == std::clamp<std::size_t>(window_ * 3 / 4, 8, 64))
      prompt_at_ = now;
  }
  /// A group's message is acknowledged, or was sent at QoS 0.
  void note_finished() noexcept { ++finished_; }
  /// @returns whether the caller has to add the member to its `stall_watch`,
  ///          which calls `judge` until the member is free.
  bool begin_watch() noexcept { return !std::exchange(is_watched_, true); }
  stall_detector::verdict judge(bool is_window_full, bool is_socket_full,
                                stall_detector::duration elapsed) noexcept {
    const auto found = stalls_.judge(
      {window_, is_window_full, is_socket_full, acknowledged(), finished_},
      elapsed);
    verdict_ = found;
    is_watched_ = found != stall_detector::verdict::free;
    return found;
  }
  /// A message for which `reserve` was called has reached the member.
  void arrive(std::size_t bytes) noexcept {
    --count_.reserved;
    bytes_.reserved -= bytes;
  }

  // ---- for any reactor -----------------------------------------------------

  bool is_stalled() const noexcept {
    return verdict_ >= stall_detector::verdict::stalled;
  }
  /// Whether a further message would be sent at once.
  bool is_idle() const noexcept {
    return verdict_ == stall_detector::verdict::free && queued() == 0;
  }
  /// If not, a message that cannot wait in a shard prefers another member.
  bool keeps_up() const noexcept {
    return !is_stalled() && queued() < 1'000 && bytes_.queued < (16U << 20U)
           && has_room_for_unstored();
  }
  bool has_room_for_unstored() const noexcept { return is_below(16); }
  /// Unless the operator has set a limit, a full queue drops only QoS 0.
  bool would_keep(protocol::qos level) const noexcept {
    return has_room_for_unstored()
           || (level != protocol::qos::at_most_once && !drops_);
  }
  /// For a message that can neither wait in a shard nor go to another member.
  bool can_stretch() const noexcept {
    return count_.is_below(160) && bytes_.is_below(16);
  }
  /// A new message does not pass those that wait on other reactors.
  bool has_room_for_stored() const noexcept {
    return waiters_ == 0 && is_below(8) && has_half_windows(3) && !is_stalled();
  }
  bool has_empty_queue() const noexcept {
    return (queued() == 0 || (seeks_witness_ && is_below(8))) && !is_stalled();
  }
  std::size_t queued() const noexcept {
    return count_.queued + count_.reserved;
  }
  /// The messages that the member can use without acknowledging any.
  std::size_t wanted() const noexcept {
    return seeks_witness_ ? 65'535 : window_.load();
  }
  std::uint64_t acknowledged() const noexcept {
    return acknowledged_.load(std::memory_order_relaxed);
  }
  /// Whether one iteration has lately read the acknowledgements of most of a
  /// window. A member that is slow itself sends them one by one.
  bool is_prompt(time_point now) const noexcept {
    return now < prompt_at_.load() + std::chrono::seconds{2};
  }
  /// For a reactor that was woken, but found the room taken by a quicker one.
  bool has_spare_room() const noexcept {
    return is_below(12) && has_half_windows(4) && !is_stalled();
  }
  void reserve(std::size_t bytes) noexcept {
    ++count_.reserved;
    bytes_.reserved += bytes;
  }

  /// The caller must call `take_due_waiters` next, because the queue may have
  /// become empty meanwhile.
  void add_waiter(std::size_t reactor) noexcept { waiters_ |= set_of(reactor); }
  /// @returns the reactors that the caller must wake.
  reactor_set take_waiters() noexcept { return waiters_.exchange(0); }
  /// Calls `take_waiters` if enough room has gathered for a batch.
  reactor_set take_due_waiters() noexcept {
    return waiters_ != 0 && is_below(7) && has_half_windows(2) && !is_stalled()
             ? take_waiters()
             : 0;
  }

private:
  struct measure {
    std::atomic<std::size_t> queued{0};
    std::atomic<std::size_t> reserved{0};
    std::atomic<std::size_t> limit{0};

    bool is_below(std::size_t sixteenths) const noexcept {
      const std::size_t most = limit;
      return most == 0 || (queued + reserved) * 16 < most * sixteenths;
    }
  };

  bool is_below(std::size_t sixteenths) const noexcept {
    return count_.is_below(sixteenths) && bytes_.is_below(sixteenths);
  }

  /// Whether the queue is shorter than so many halves of a window.
  bool has_half_windows(std::size_t halves) const noexcept {
    return 2 * queued() < halves * window_ || seeks_witness_;
  }

  measure count_;
  measure bytes_;
  std::atomic<reactor_set> waiters_{0};
  std::atomic<std::size_t> window_{1};
  std::atomic<bool> drops_{false};
  std::atomic<bool> seeks_witness_{false};
  std::atomic<time_point> prompt_at_{time_point::min()};
  std::atomic<std::uint64_t> acknowledged_{0};
  std::atomic<stall_detector::verdict> verdict_{stall_detector::verdict::free};
  // These belong to the member's reactor.
  bool is_watched_ = false;
  time_point acked_at_{};
  std::size_t acks_ = 0;
  std::uint64_t finished_ = 0;
  stall_detector stalls_;
};

} // namespace troupe::actors
