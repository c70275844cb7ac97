#pragma once
// How many parts of one snapshot may be unconfirmed.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

namespace troupe::cluster::members {

/// The window begins with one part, and doubles with each round trip until it
/// has `bytes_max`. It shrinks when confirmations are late, because on a slow
/// link the parts would delay other bulk messages, and let other snapshots time
/// out. The class has no clock and is not thread-safe.
class snapshot_window {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// The last part that is sent may reach beyond it.
  static constexpr std::size_t bytes_max = std::size_t{4} << 20;

  bool has_room() const noexcept;
  /// Notes that the part with `next_number` is being sent.
  void add(std::size_t bytes, time_point now);
  std::uint32_t next_number() const noexcept { return next_number_; }
  /// The receiver has all parts before `wanted`.
  /// @returns false if that is known already, or impossible.
  bool confirm(std::uint64_t wanted, time_point now);

private:
  struct part {
    std::size_t bytes = 0;
    time_point sent_at{};
  };

  std::deque<part> unconfirmed_;
  std::size_t bytes_ = 0; ///< of `unconfirmed_`
  std::size_t parts_allowed_ = 1;
  std::uint32_t next_number_ = 0;
};

} // namespace troupe::cluster::members
