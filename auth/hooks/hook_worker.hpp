#pragma once
// The thread of a hook server.

#include "auth/hooks/hook_connection.hpp"
#include "auth/hooks/hook_mailbox.hpp"

#include <map>

namespace troupe::auth::hooks {

/// Keeps a connection to the server, and makes the calls of a mailbox on it.
/// Every call is finished, whatever the server does.
class hook_worker {
public:
  struct options {
    broker_facts broker;
    /// How long a decision may wait until it is sent.
    std::chrono::milliseconds queue_timeout;
    /// Is called on this thread when the server has named its hooks.
    std::function<void()> on_loaded;
  };

  hook_worker(hook_mailbox& mailbox, options chosen, std::stop_token stop);
  /// Returns when the mailbox is retired, or soon after a stop request.
  void run();

private:
  using clock = std::chrono::steady_clock;

  bool is_ending() const;
  bool connect();
  /// Returns when the connection or the worker is at its end.
  void serve();
  void close(const net::drivers::outcome& why);
  void send_calls();
  void await_input(bool gathers);
  std::size_t take_answers();
  void settle(const queued_call& call, const net::drivers::grpc_answer& answer);
  void check_deadlines();
  void fail_oldest(const net::drivers::outcome& why);
  void give_up(const std::string& reason);

  hook_mailbox& mailbox_;
  const hook_settings& settings_;
  options options_;
  std::stop_token stop_;
  std::optional<hook_connection> connection_;
  registration hooks_;
  call_queue queue_;
  std::map<std::int32_t, queued_call> open_; ///< oldest first
  clock::time_point answered_at_{};
  clock::time_point hurried_at_{}; ///< when a call last had followers
  clock::time_point next_sweep_{};
  clock::time_point stop_deadline_ = clock::time_point::max();
};

} // namespace troupe::auth::hooks
