#pragma once
// How long a call waits for its hook server, and when it is repeated.

#include "auth/hooks/call_queue.hpp"
#include "auth/hooks/hook_definition.hpp"
#include "net/drivers/grpc_answer.hpp"

namespace troupe::auth::hooks {

using hook_time = std::chrono::steady_clock::time_point;

/// When a call fails whose server is down, or which has been repeated.
hook_time give_up_time(const queued_call& call, const hook_settings& settings,
                       std::optional<hook_time> down_since);

/// Whether the call has failed on that connection, or on so many to its address
/// that a load balancer there has no other instance to offer.
bool has_tried(const queued_call& call, std::uint64_t connection,
               const std::string& address);

/// What is known about an attempt that has brought no message.
struct failed_attempt {
  net::drivers::grpc_answer::kind what;
  hook_time now;
  /// When its connection last had an answer, if only to OnProviderLoaded.
  hook_time answered_at{};
  bool is_server_leaving = false;         ///< It has sent GOAWAY.
  std::size_t largest_answered_bytes = 0; ///< of a call's `bytes`
  bool has_untried = false; ///< A usable connection has not had the call yet.
};

/// Whether the server has judged the call. The handlers of a server that shuts
/// down may fail in any way.
bool is_verdict(const failed_attempt& attempt);

struct next_step {
  enum class kind : std::uint8_t { repeat, fail, too_large };
  kind what = kind::fail;
  hook_time at{}; ///< of the repetition
};

/// Counts the attempt in `call`.
next_step step_after(const failed_attempt& attempt, queued_call& call,
                     const hook_settings& settings);

inline hook_reply outage_reply(std::string_view reason) {
  return {.what = hook_reply::kind::failed, .error = reason, .is_outage = true};
}

} // namespace troupe::auth::hooks
