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
    return now < lasts_until_ && spent_ < open * replies_per_message;
  }
  void spend() noexcept { ++spent_; }
  /// The client has acknowledged a message.
  void refund() noexcept { spent_ -= std::min(spent_, replies_per_message); }

private:
  std::size_t spent_ = 0;
  time_point lasts_until_{};
};

} // namespace troupe::actors
