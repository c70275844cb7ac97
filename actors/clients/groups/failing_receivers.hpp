#pragma once
// The sessions and groups whose connections keep ending without progress.

#include "protocol/message.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <compare>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// Hashes that name one message on its way to one session or group.
struct suspect_id {
  std::uint64_t receiver = 0;
  std::uint64_t topic = 0;
  std::uint64_t message = 0;
  // NOLINTNEXTLINE(modernize-use-nullptr): the 0 that the compiler compares to
  friend auto operator<=>(const suspect_id&, const suspect_id&) = default;
};

/// The name by which an operator refers to the message.
std::string handle_of(const suspect_id& id);

struct failing_receiver {
  std::string name;  ///< a client ID, or `$share/NAME/FILTER`
  std::string topic; ///< of the message that it failed on last
  bool is_group = false;
  /// That message, unless the client has it already and fails at its PUBREL.
  std::optional<suspect_id> message{};
  std::uint64_t client = 0; ///< a hash of the client ID that failed last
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
  /// The receiver has recovered if this client or this message failed last. A
  /// group's other members may go on while one of them is blocked.
  void note_taken(const suspect_id& message, std::uint64_t client);
  /// The receiver that has failed last on the message with this `handle_of`.
  std::optional<failing_receiver> find(std::string_view handle);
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
