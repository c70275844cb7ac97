#pragma once
// Waiting that ends: at a deadline, or when a stop is requested.

#include <chrono>
#include <cstddef>
#include <stop_token>

namespace troupe::net::drivers {

/// How long a call may block.
struct patience {
  patience(std::chrono::milliseconds from_now, std::stop_token token)
    : deadline{std::chrono::steady_clock::now() + from_now},
      stop{std::move(token)} {}

  /// How long to block before looking again: at most 100 ms, 0 when it is over.
  std::chrono::milliseconds slice() const;
  bool over() const { return slice().count() == 0; }
  /// @throws failure  `unavailable`, if it is over.
  void demand() const;
  /// An equal part of the time that is left for `tries` more, because a silent
  /// server must leave time for the others.
  patience share(std::ptrdiff_t tries) const;

  std::chrono::steady_clock::time_point deadline;
  std::stop_token stop;
};

/// @param events  as `poll` takes them.
/// @returns those that came, errors included; 0: patience is over.
short wait_for(int descriptor, short events, const patience& limit);

} // namespace troupe::net::drivers
