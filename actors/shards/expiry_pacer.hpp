#pragma once
// When a shard's leader removes the next expired sessions and messages.

#include "shard/records.hpp"
#include "shard/will_queue.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::actors {

/// One step is under way at a time: from its proposal until all shards have
/// applied what it has forwarded. The shard then rests, so that expiry takes a
/// third of its time. The caller supplies the time. Not thread-safe.
class expiry_pacer {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// A step that took longer has mostly waited, for example for an election.
  static constexpr std::chrono::milliseconds rest_max{200};

  /// When the next step may begin; `time_point::max()` during a step.
  time_point earliest() const noexcept {
    return stage_ == stage::resting ? rests_until_ : time_point::max();
  }
  /// A new leader calls it in any stage.
  void proposed(time_point now) noexcept {
    stage_ = stage::proposed;
    began_at_ = now;
  }
  bool awaits_entry() const noexcept { return stage_ == stage::proposed; }
  /// @param forwarded  the ends of the outbox after the step's entry.
  void applied(std::vector<shard::cursor> forwarded) {
    assert(awaits_entry());
    stage_ = stage::forwarding;
    awaited_ = std::move(forwarded);
    // A hook server that is down must not stop expiry.
    std::erase_if(awaited_, [](const shard::cursor& end) {
      return end.shard == shard::will_queue;
    });
  }
  /// What the outbox has to deliver before `finished`; null in other stages.
  const std::vector<shard::cursor>* awaited() const noexcept {
    return stage_ == stage::forwarding ? &awaited_ : nullptr;
  }
  /// @param stored  the shard's sessions and retained messages. While clients
  ///                add them as quickly as they are removed, there is no rest.
  void finished(time_point now, std::size_t stored) noexcept {
    assert(stage_ == stage::forwarding);
    stage_ = stage::resting;
    rests_until_ = now;
    if (stored < std::exchange(stored_, stored))
      rests_until_ +=
        std::min<time_point::duration>(2 * (now - began_at_), rest_max);
  }

private:
  enum class stage : std::uint8_t { resting, proposed, forwarding };

  stage stage_ = stage::resting;
  time_point began_at_{};
  time_point rests_until_ = time_point::min();
  std::vector<shard::cursor> awaited_;
  std::size_t stored_ = 0; ///< at the end of the last step
};

} // namespace troupe::actors
