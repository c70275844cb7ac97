#pragma once
// What follows from the answer of a target. No clock, no I/O.

#include "rules/connectors/connector.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace troupe::rules::sinks {

/// Records leave from the front alone, so none overtakes another. A target that
/// is away or set up wrongly is asked again without end. One that rejects a
/// batch gets half as much each time, until the culprit is alone.
class retry_rules {
public:
  static constexpr std::chrono::milliseconds first_wait{100};
  static constexpr std::chrono::milliseconds longest_wait{30'000};
  /// A record that is rejected so often by itself is given up.
  static constexpr unsigned tries = 3;

  struct step {
    std::size_t acknowledged = 0;      ///< of the first records
    bool gives_up = false;             ///< the record behind these
    std::chrono::milliseconds wait{0}; ///< before the next send
  };

  explicit retry_rules(std::size_t batch_size)
    : batch_size_(batch_size),
      window_(batch_size) {}

  /// How many of the records that wait are sent next.
  std::size_t next(std::size_t waiting) const noexcept {
    return std::min(waiting, window_);
  }
  /// @param sent    as `next` said.
  /// @param chance  any random number: nodes must not come back in step.
  step answered(std::size_t sent, const connectors::outcome& answer,
                std::uint64_t chance) noexcept;

private:
  std::size_t batch_size_;
  std::size_t window_;
  unsigned rejections_ = 0; ///< of the first record, alone
  std::chrono::milliseconds wait_ = first_wait;
};

} // namespace troupe::rules::sinks
