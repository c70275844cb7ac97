#include "auth/hooks/retry_policy.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::auth::hooks {

namespace {

/// All connections of a pool may be closing at once, and each refuses a call.
constexpr std::uint32_t hook_refusals_max = 16;
/// One for each connection of the largest pool.
constexpr std::uint32_t hook_verdicts_max = 64;
/// More than half of the default pool, which two instances may share.
constexpr std::ptrdiff_t connections_tried_per_address = 5;
/// A notification holds up the decisions about its client.
constexpr std::uint32_t notification_attempts_max = 3;
constexpr std::chrono::milliseconds first_repetition_pause{50};
constexpr std::chrono::milliseconds repetition_pause_max{1'000};

/// Before 1.63, grpc-java cancels a call above its size limit without a status.
/// A refused message is gone, so the server has to prove between the
/// cancellations that it is healthy, and must never have taken such a size.
bool is_canceled_for_its_size(const failed_attempt& attempt,
                              queued_call& call) {
  constexpr std::size_t bytes_min = 2'048;
  if (attempt.what != net::drivers::grpc_answer::kind::canceled
      || attempt.is_server_leaving)
    call.cancellations = 0;
  else if (call.failures != 0 && attempt.answered_at > call.failed_at)
    ++call.cancellations;
  return call.cancellations >= 2
         && call.bytes > std::max(bytes_min, attempt.largest_answered_bytes);
}

} // namespace

hook_time give_up_time(const queued_call& call, const hook_settings& settings,
                       std::optional<hook_time> down_since) {
  // Otherwise each of a client's messages would wait for the whole time.
  if (call.is_patient)
    return std::min(call.queued_at, down_since.value_or(call.queued_at))
           + settings.outage_timeout;
  if (!is_decision(call.point))
    return call.queued_at + settings.outage_timeout;
  if (settings.ignores_failures)
    return call.queued_at;
  return call.queued_at
         + std::min(settings.request_timeout, settings.outage_timeout);
}

bool has_tried(const queued_call& call, std::uint64_t connection,
               const std::string& address) {
  return std::ranges::count(call.failed_on, connection,
                            &failed_route::connection)
           != 0
         || std::ranges::count(call.failed_on, address, &failed_route::address)
              >= connections_tried_per_address;
}

bool is_verdict(const failed_attempt& attempt) {
  using result = net::drivers::grpc_answer::kind;
  return (attempt.what == result::failed
          || attempt.what == result::unimplemented)
         && !attempt.is_server_leaving;
}

next_step step_after(const failed_attempt& attempt, queued_call& call,
                     const hook_settings& settings) {
  using result = net::drivers::grpc_answer::kind;
  assert(attempt.what != result::message);
  if (attempt.what == result::unprocessed
      && ++call.refusals <= hook_refusals_max)
    return {next_step::kind::repeat, attempt.now};
  if (attempt.what == result::too_large
      || is_canceled_for_its_size(attempt, call))
    return {next_step::kind::too_large};
  // Only the instance may be broken. Nothing waits for this repetition.
  if (is_verdict(attempt) && attempt.has_untried
      && ++call.verdicts <= hook_verdicts_max)
    return {next_step::kind::repeat, attempt.now};
  call.failed_at = attempt.now;
  ++call.failures;
  if (is_verdict(attempt)
      || attempt.now >= give_up_time(call, settings, std::nullopt)
      || (!is_decision(call.point)
          && call.failures >= notification_attempts_max))
    return {};
  const auto pause =
    first_repetition_pause * (1 << std::min(call.failures, 8U));
  return {next_step::kind::repeat,
          attempt.now + std::min(pause, repetition_pause_max)};
}

} // namespace troupe::auth::hooks
