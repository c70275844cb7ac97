#pragma once
// What the workers of one sink have recently seen of their target.

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <vector>

namespace troupe::rules::sinks {

/// Counts successful sends, and the different messages that have failed since
/// the last one. Time plays no part, so sparse traffic is judged like heavy
/// traffic. Thread-safe.
class sink_history {
public:
  /// So many different messages in a row point at the target, not at them.
  static constexpr std::size_t failing_max = 3;

  struct message_key {
    std::uint16_t shard = 0;
    bool stored = true;
    std::uint64_t number = 0;
    friend bool operator==(const message_key&, const message_key&) = default;
  };

  void succeeded() {
    const std::lock_guard lock(mutex_);
    ++successes_;
    failing_.clear();
  }
  /// @returns how many different messages have failed since the last success,
  ///          at most `failing_max`.
  std::size_t failed(const message_key& message) {
    const std::lock_guard lock(mutex_);
    if (failing_.size() < failing_max
        && std::find(failing_.begin(), failing_.end(), message)
             == failing_.end())
      failing_.push_back(message);
    return failing_.size();
  }
  /// The message is parked, so its failures say nothing about the target.
  void excuse(const message_key& message) {
    const std::lock_guard lock(mutex_);
    std::erase(failing_, message);
  }
  std::size_t failing() const {
    const std::lock_guard lock(mutex_);
    return failing_.size();
  }
  std::uint64_t successes() const {
    const std::lock_guard lock(mutex_);
    return successes_;
  }

private:
  mutable std::mutex mutex_;
  std::uint64_t successes_ = 0;
  std::vector<message_key> failing_;
};

} // namespace troupe::rules::sinks
