#pragma once
// The order in which calls go to a hook server. It has no thread and no clock.

#include "auth/hooks/hook_call.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::auth::hooks {

/// A connection on which a call has failed.
struct failed_route {
  std::uint64_t connection = 0;
  std::string address;
  std::string error{}; ///< empty unless a success elsewhere would blame it
};

struct queued_call {
  queued_call(std::shared_ptr<hook_call> made,
              std::chrono::steady_clock::time_point now);

  std::shared_ptr<hook_call> call;
  hook_point point;
  std::chrono::steady_clock::time_point queued_at;
  std::chrono::steady_clock::time_point sent_at{};
  std::size_t bytes = 0;    ///< of memory, roughly
  std::uint64_t client = 0; ///< 0: it need not wait for any other call
  bool is_patient = false;  ///< as in its request, unless failures are ignored
  // Its attempts so far; see `retry_policy.hpp`.
  std::chrono::steady_clock::time_point failed_at{};
  std::uint32_t failures = 0;
  std::uint32_t refusals = 0;      ///< that the server has not looked at
  std::uint32_t cancellations = 0; ///< in a row, by a server that is healthy
  std::uint32_t verdicts = 0;      ///< after which it went to another instance
  std::vector<failed_route> failed_on{};

  /// Notifications about messages can be far more numerous than other calls.
  bool is_background() const noexcept {
    return point > hook_point::message_publish;
  }
};

/// A client has one open call at most, so that a server with many threads sees
/// its calls in order. Background calls come last, and in no order.
class call_queue {
public:
  void push(queued_call&& call);
  /// The call is open from now on, until `finish` or `repeat`.
  std::optional<queued_call> pop(bool takes_background);
  /// Lets the next call of the same client go.
  void finish(const queued_call& open);
  /// The later calls of the same client go on waiting behind it.
  void repeat(queued_call&& open, std::chrono::steady_clock::time_point at);
  /// Makes the repetitions ready whose time has come.
  void release_due(std::chrono::steady_clock::time_point now);
  /// Removes waiting calls, which need no `finish`.
  std::vector<queued_call>
  take_if(const std::function<bool(const queued_call&)>& is_taken);

  bool has_ready() const noexcept {
    return !ready_.empty() || !background_.empty();
  }
  bool has_repetitions() const noexcept { return !repetitions_.empty(); }

private:
  std::deque<queued_call> ready_;
  std::deque<queued_call> background_;
  std::multimap<std::chrono::steady_clock::time_point, queued_call>
    repetitions_;
  /// It has an entry for each client with a ready, repeated or open call.
  std::unordered_map<std::uint64_t, std::list<queued_call>> behind_;
};

} // namespace troupe::auth::hooks
