#pragma once
// The status of a back end, from the outcomes of its requests and health
// checks.

#include "auth/backends/backend_link.hpp"
#include "net/drivers/failure.hpp"

#include <chrono>
#include <optional>

namespace troupe::auth::backends {

/// A health check may pass while every request fails, for example if a table is
/// locked. A failed request therefore counts until a request succeeds, or until
/// a check passes after one that failed too. Not thread-safe, and callers pass
/// the time.
class link_health {
public:
  using clock = std::chrono::steady_clock;

  /// @param failure_hold  after this time, any passing check ends the failure.
  explicit link_health(clock::duration failure_hold)
    : failure_hold_{failure_hold} {}

  void request_ended(const net::drivers::outcome& tried, clock::time_point now);
  void check_ended(const net::drivers::outcome& tried, clock::time_point now);

  bool has_failed_request() const noexcept { return failed_at_.has_value(); }
  const link_status& status() const noexcept { return status_; }

private:
  clock::duration failure_hold_;
  link_status status_;
  std::optional<clock::time_point> failed_at_; ///< of the last request
  bool check_failed_ = false;
};

/// Whether other requests are likely to fail too.
bool is_outage(const net::drivers::outcome& tried) noexcept;

} // namespace troupe::auth::backends
