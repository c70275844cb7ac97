#pragma once
// The thread of a hook server.

#include "auth/hooks/hook_pool.hpp"

namespace troupe::auth::hooks {

/// Makes the calls of a mailbox on a pool of connections, and repeats them as
/// `retry_policy.hpp` says. Every call is finished, whatever the server does.
class hook_worker {
public:
  struct options {
    broker_facts broker;
    /// How long a decision that is not patient may wait until it is sent.
    std::chrono::milliseconds queue_timeout;
    /// Is called on this thread when the server has named its hooks.
    std::function<void()> on_loaded;
  };

  hook_worker(hook_mailbox& mailbox, options chosen, std::stop_token stop);
  /// Returns when the mailbox is retired, or soon after a stop request.
  void run();

private:
  using clock = std::chrono::steady_clock;

  void serve();
  void follow_pool(hook_time now);
  void send_calls(hook_time now);
  void send(queued_call&& call, pooled_connection& on);
  std::size_t take_answers();
  void settle(queued_call&& call, pooled_connection& on,
              const net::drivers::grpc_answer& answer, hook_time now);
  void handle_failure(queued_call&& call, pooled_connection& on,
                      const net::drivers::grpc_answer& answer, hook_time now);
  /// Notes where the call has failed, and says what follows.
  next_step step_after_failure(queued_call& call, const pooled_connection& on,
                               net::drivers::grpc_answer::kind what,
                               const std::string& reason, hook_time now);
  void expire_open_calls(hook_time now);
  void expire_waiting_calls(hook_time now);
  /// The reply with which a waiting call has to end, if it has to.
  std::optional<hook_reply> reply_if_overdue(const queued_call& call,
                                             bool is_replaced,
                                             hook_time now) const;
  void give_up(const std::string& reason);

  hook_mailbox& mailbox_;
  const hook_settings& settings_;
  options options_;
  std::stop_token stop_;
  std::optional<hook_pool> pool_;
  registration hooks_;
  call_queue queue_;
  std::string outage_; ///< why the server is down
  std::optional<hook_time> down_since_;
  std::size_t largest_answered_bytes_ = 0;
  hook_time hurried_at_{}; ///< when a call last had followers
  hook_time next_sweep_{};
};

} // namespace troupe::auth::hooks
