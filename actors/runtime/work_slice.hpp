#pragma once
// How long a turn spends on work that one client can make long.

#include <chrono>
#include <cstddef>

namespace troupe::actors {

/// Steps are counted, and the clock is looked at once for many of them, so that
/// short work never reads it. Whoever has long work asks after each part of it
/// whether the rest is for another turn. For the reactor's thread.
class work_slice {
public:
  using time_point = std::chrono::steady_clock::time_point;

  struct options {
    std::chrono::microseconds time{10'000}; ///< 0: `steps` alone count
    std::size_t steps = 256;                ///< between two looks at the clock
  };
  explicit work_slice(const options& how) : how_(how) {}

  /// @param parts  shortens this slice to that part of the usual time.
  void begin(time_point now, int parts = 1) noexcept {
    end_ = now + how_.time / parts;
    steps_ = 0;
    over_ = false;
  }
  /// Subscribers or filters were looked at, packets taken: a microsecond each,
  /// more or less.
  void did(std::size_t steps) noexcept { steps_ += steps; }
  bool over() { return over_ || (steps_ >= how_.steps && look()); }

private:
  bool look() {
    steps_ = 0;
    over_ = how_.time.count() == 0 || std::chrono::steady_clock::now() >= end_;
    return over_;
  }

  options how_;
  time_point end_;
  std::size_t steps_ = 0; ///< since the last look
  bool over_ = false;
};

} // namespace troupe::actors
