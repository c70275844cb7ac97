#pragma once
// The sessions and groups whose connections keep ending without progress.

#include "protocol/message.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::actors {

struct failing_receiver {
  std::string name;  ///< a client ID, or `$share/NAME/FILTER`
  std::string topic; ///< of the message that it failed on last
  bool is_group = false;
};

/// The subjects of the alarm `receiver_failing`. A receiver is named by the
/// hash in `suspect_id`. Thread-safe.
class failing_receivers {
public:
  using time_point = protocol::time_point;

  /// These two take no lock. If one is false, `note_taken` does nothing.
  bool is_active() const noexcept {
    return count_.load(std::memory_order_relaxed) != 0;
  }
  bool may_have(std::uint64_t receiver) const noexcept {
    return by_hash_[receiver % by_hash_.size()] != 0;
  }
  /// A connection of this age has ended over the same message as earlier ones.
  void note_failure(std::uint64_t receiver, failing_receiver&& who,
                    time_point now, time_point::duration age);
  void note_taken(std::uint64_t receiver);
  /// Forgets those that have stopped failing on this node. @returns up to ten
  /// that have failed for some seconds: groups first, and then the longest.
  std::vector<failing_receiver> report(time_point now);

private:
  struct entry {
    failing_receiver who;
    time_point first;
    time_point last;
    time_point forgotten_at;
  };
  void count(std::uint64_t receiver, int by) noexcept;

  alignas(64) std::atomic<int> count_{0};
  std::array<std::atomic<int>, 4'096> by_hash_{};
  std::mutex mutex_; ///< guards the rest
  std::map<std::uint64_t, entry> entries_;
};

} // namespace troupe::actors
