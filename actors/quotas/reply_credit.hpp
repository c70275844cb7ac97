#pragma once
// Decides which messages of a client count as replies to its backlog.

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace troupe::actors {

/// A consumer may acknowledge a message only after its reply was accepted, so
/// refusing the reply would keep the backlog for ever. MQTT does not mark
/// replies. A client therefore gets credit for the stored messages that it has
/// not acknowledged, once one of them is overdue. A client that keeps up has
/// none.
class reply_credit {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::size_t replies_per_message = 16;
  static constexpr std::chrono::seconds overdue_after{1};

  /// @param open    the stored messages that the client has not acknowledged
  /// @param oldest  when the broker received the oldest of them
  bool is_available(std::size_t open, time_point oldest,
                    time_point now) noexcept {
    if (now - oldest >= overdue_after) // The end of a backlog may be younger.
      lasts_until_ = now + overdue_after;
    if (now < lasts_until_ && spent_ < open * replies_per_message)
      return true;
    if (!has_kept(now))
      return false;
    --kept_;
    return true;
  }
  void spend() noexcept { ++spent_; }
  /// The client has acknowledged a message.
  void refund() noexcept { spent_ -= std::min(spent_, replies_per_message); }
  /// An acknowledgement may have passed the reply to its message, so one reply
  /// keeps its credit for a while.
  void keep(time_point received, time_point now) noexcept {
    if (now - received < overdue_after)
      return;
    kept_ = (has_kept(now) ? kept_ : 0) + 1;
    kept_until_ = now + std::chrono::seconds{10};
  }
  bool has_kept(time_point now) const noexcept {
    return kept_ != 0 && now < kept_until_;
  }

private:
  std::size_t kept_ = 0;
  time_point kept_until_{};
  std::size_t spent_ = 0;
  time_point lasts_until_{};
};

} // namespace troupe::actors
