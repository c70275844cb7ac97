#pragma once
// How fast a client is read.

#include "actors/options/listener_options.hpp"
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

  /// The client sent so much. @returns whether it has to wait.
  bool charge(const listener_options& of, std::uint64_t messages,
              std::uint64_t bytes, time_point now) noexcept {
    messages_.set_rate(rate(of.messages_rate), now);
    bytes_.set_rate(rate(of.bytes_rate), now);
    const bool messages_left = messages_.charge(messages, now);
    if (bytes_.charge(bytes, now) && messages_left)
      return false;
    go_on_at_ = std::max(
      {go_on_at_, messages_.ready_at(1, now), bytes_.ready_at(1, now)});
    return true;
  }
  /// Too much waits in the node.
  void slow_down(time_point until) noexcept {
    go_on_at_ = std::max(go_on_at_, until);
    is_for_load_ = true;
  }

  /// Whether the client waits for what waits in the node.
  bool waits_for_load() const noexcept { return is_for_load_; }
  time_point go_on_at() const noexcept { return go_on_at_; }
  void put_off(time_point until) noexcept { go_on_at_ = until; }
  void go_on() noexcept { is_for_load_ = false; }

  /// Whether the client has sent a shadow or job request for another device.
  bool serves_others() const noexcept { return serves_others_; }
  void serve_others() noexcept { serves_others_ = true; }

private:
  static base::token_rate rate(const rate_limit& x) noexcept {
    return {x.count, x.per, x.burst == 0 ? 0 : x.count + x.burst};
  }

  base::token_bucket messages_;
  base::token_bucket bytes_;
  time_point go_on_at_{};
  bool is_for_load_ = false;
  bool serves_others_ = false;
};

} // namespace troupe::actors
