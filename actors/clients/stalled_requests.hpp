#pragma once
// Finds the connections whose requests the cluster does not answer.

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace troupe::actors {

/// A reactor looks at a part of its connections in each step, and at all of
/// them in a round. One that waits for the same answer in two rounds is
/// stalled. Requests themselves cost nothing. Not thread-safe.
class stalled_requests {
public:
  static constexpr std::size_t steps_per_round = 60;

  /// Begins the next step. @returns its number within the round.
  std::size_t next_step() {
    step_ = (step_ + 1) % steps_per_round;
    if (step_ == 0)
      previous_ = std::exchange(current_, {});
    return step_;
  }
  /// @param awaited  tells this wait from the connection's other ones.
  bool is_stalled(std::uint64_t connection, std::uint64_t awaited) {
    current_[connection] = awaited;
    const auto before = previous_.find(connection);
    return before != previous_.end() && before->second == awaited;
  }

private:
  std::size_t step_ = 0;
  std::map<std::uint64_t, std::uint64_t> previous_; ///< by connection
  std::map<std::uint64_t, std::uint64_t> current_;
};

} // namespace troupe::actors
