#pragma once
// Keeps the broker's retries from locking its account in another system.

#include "net/drivers/failure.hpp"
#include "net/drivers/waiting.hpp"

#include <memory>

namespace troupe::net::drivers {

/// The server has refused the user name or the password.
struct refused_login : failure {
  explicit refused_login(const std::string& reason)
    : failure{outcome::kind::misconfigured, reason} {}
};

/// Decides when credentials are sent again after a refusal. Callers pass the
/// time.
class login_backoff {
public:
  using clock = std::chrono::steady_clock;
  /// Longer than the half hour for which directories usually count failures.
  static constexpr std::chrono::minutes wait_max{35};

  explicit login_backoff(std::chrono::minutes first_wait)
    : first_wait_{first_wait} {}

  /// Refusals during a wait are of requests that were under way, and do not
  /// lengthen it.
  void refused(clock::time_point now);
  void accepted();
  /// Allows one attempt. The next wait is as long as it would have been.
  void end_wait() { retry_at_ = {}; }

  bool is_waiting(clock::time_point now) const { return now < retry_at_; }
  std::chrono::minutes wait() const { return wait_; }

private:
  std::chrono::minutes first_wait_;
  std::chrono::minutes wait_{0};
  clock::time_point retry_at_{};
};

/// After a `refused_login`, further logins fail without reaching the server
/// until the wait is over. All gates of a process that have the same account
/// share that wait. Thread-safe.
class login_gate {
public:
  /// Lets every login pass.
  login_gate() = default;
  /// Ends the account's current wait, because settings are only read anew when
  /// an operator reloads, saves or tests them.
  login_gate(const std::string& protocol, const std::string& server,
             const std::string& username, const std::string& password,
             std::chrono::minutes first_wait = std::chrono::minutes{1});

  /// Runs `log_in` alone unless the credentials have just been accepted, so
  /// that a pool which reconnects causes only one refusal.
  /// @throws failure  also that of `log_in`.
  void pass(const patience& limit, const std::function<void()>& log_in) const;
  /// Runs `request` at once, for protocols without a separate login.
  /// @throws failure  also that of `request`.
  void watch(const std::function<void()>& request) const;

private:
  struct account_state;
  std::shared_ptr<account_state> state_;
};

} // namespace troupe::net::drivers
