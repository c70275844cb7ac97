#pragma once
// Keeps a QoS 2 message behind the open QoS 1 messages of its topic (ADR 62).

#include "protocol/client_session.hpp"

#include <chrono>
#include <utility>

namespace troupe::actors {

/// A client passes a repeated QoS 1 message on, and discards a repeated QoS 2
/// message. If both were in flight when a connection broke, the older one would
/// therefore arrive last. Not thread-safe.
class puback_wait {
public:
  /// A client that sends other packets after this time has skipped the PUBACK,
  /// or waits for a whole batch. Silence proves nothing, so it ends no wait.
  static constexpr std::chrono::seconds timeout{10};
  /// Such a client is not waited for again during this time.
  static constexpr std::chrono::seconds pause{60};

  /// Whether `next`, which has QoS 2, must not be sent yet. Ask again after
  /// each PUBACK, and some time after `hear`.
  bool holds(protocol::client_session& delivery, const protocol::outbound& next,
             protocol::time_point now) {
    if (!is_waiting_ && now < until_)
      return false;
    if (!has_open_qos1(delivery, next)) {
      *this = {};
    } else if (!std::exchange(is_waiting_, true)) {
      until_ = now + timeout;
    } else if (std::exchange(is_skipping_, false)) {
      delivery.for_each_in_flight([](auto& x) { x.is_skipped = true; });
      is_waiting_ = false;
      until_ = now + pause;
    }
    return is_waiting_;
  }
  /// Packets of the client have been handled.
  void hear(protocol::time_point now) noexcept {
    is_skipping_ = is_waiting_ && now >= until_;
  }
  bool is_waiting() const noexcept { return is_waiting_; }

private:
  static bool has_open_qos1(const protocol::client_session& delivery,
                            const protocol::outbound& next) {
    if (!delivery.has_open_qos1() || next.group != nullptr)
      return false;
    bool found = false;
    delivery.for_each_in_flight([&](const auto& x) {
      found = found
              || (x.what.qos == protocol::qos::at_least_once && !x.is_skipped
                  && x.what.group == nullptr
                  && x.what.message->topic() == next.message->topic());
    });
    return found;
  }

  /// The end of the timeout, or else of the pause.
  protocol::time_point until_ = protocol::time_point::min();
  bool is_waiting_ = false;
  bool is_skipping_ = false;
};

} // namespace troupe::actors
