#pragma once
// Decides when records are parked, and when parked ones are sent again. It has
// no clock and no I/O.

#include "rules/sinks/delivery/retry_policy.hpp"
#include "rules/sinks/delivery/sink_history.hpp"

namespace troupe::rules::sinks {

/// Tells a failing destination from a failing target. Parking during a short
/// outage of the whole target would reorder records for nothing.
class blockage_watch {
public:
  /// After this time, less evidence will do.
  static constexpr std::chrono::seconds doubt_max{10};

  /// Notes that a worker's first record has failed alone.
  /// @returns whether its destination is at fault.
  bool failed(const sink_history::message_key& message,
              connectors::outcome::kind answer,
              const retry_policy::evidence& seen);
  std::chrono::steady_clock::time_point doubt_ends_at() const {
    return since_ + doubt_max;
  }

private:
  std::optional<sink_history::message_key> message_;
  std::chrono::steady_clock::time_point since_{};
  std::uint64_t successes_ = 0;
  unsigned failures_beside_others_ = 0;
};

/// The retries of one parked queue. Its records wait for their destination,
/// unless the first one seems to be at fault itself.
class parked_retries {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// How many records are sent next, if the batch size allows it.
  std::size_t window() const { return window_; }
  time_point due_at() const { return due_at_; }

  void succeeded();
  /// @param is_stray  no other record waits for this destination.
  /// @returns whether the first record becomes a dead letter.
  bool failed(std::size_t sent, connectors::outcome::kind answer, bool is_stray,
              const retry_policy::evidence& seen, const retry_options& options);

private:
  std::size_t window_ = 1;
  time_point due_at_{};
  time_point failing_since_{};
  std::uint64_t successes_ = 0; ///< of the sink, at the last failure
  unsigned failures_ = 0;       ///< of the first record
  unsigned rejections_ = 0;     ///< among them
  unsigned given_up_ = 0;       ///< since the last success
};

} // namespace troupe::rules::sinks
