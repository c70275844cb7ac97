#pragma once
// How fast a client is read.

#include "actors/clients/listener_options.hpp"
#include "base/token_bucket.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::actors {

/// As fast as its listener allows, and for a while not at all when more waits
/// in the node than should. Plain rules, for one thread.
class pace {
public:
  using time_point = std::chrono::steady_clock::time_point;

  explicit pace(time_point now) : messages_{{}, now}, bytes_{{}, now} {}

  /// The client sent so much. @returns whether it has to wait from now on.
  bool charge(const listener_options& of, std::uint64_t messages,
              std::uint64_t bytes, time_point now) noexcept {
    messages_.set_rate(rate(of.messages_rate), now);
    bytes_.set_rate(rate(of.bytes_rate), now);
    const bool messages_left = messages_.charge(messages, now);
    if (bytes_.charge(bytes, now) && messages_left)
      return false;
    go_on_at_ = std::max(messages_.ready_at(1, now), bytes_.ready_at(1, now));
    return begin(cause::rate);
  }
  /// The rate of the client's tenant allows the next packet only then.
  void wait_until(time_point until) noexcept {
    go_on_at_ = until;
    begin(cause::rate);
  }
  /// Too much waits in the node. @returns as `charge`.
  bool slow_down(time_point until) noexcept {
    go_on_at_ = std::max(go_on_at_, until);
    const bool begins = begin(cause::load);
    why_ = cause::load;
    return begins;
  }

  bool waits() const noexcept { return why_ != cause::none; }
  /// Whether that is for what waits in the node.
  bool waits_for_load() const noexcept { return why_ == cause::load; }
  time_point go_on_at() const noexcept { return go_on_at_; }
  void put_off(time_point until) noexcept { go_on_at_ = until; }
  void go_on() noexcept { why_ = cause::none; }

private:
  enum class cause : std::uint8_t { none, rate, load };

  static base::token_rate rate(const rate_limit& x) noexcept {
    return {x.count, x.per, x.burst == 0 ? 0 : x.count + x.burst};
  }
  bool begin(cause why) noexcept {
    if (waits())
      return false;
    why_ = why;
    return true;
  }

  base::token_bucket messages_;
  base::token_bucket bytes_;
  time_point go_on_at_{};
  cause why_ = cause::none;
};

} // namespace troupe::actors
