#pragma once
// The threads and connections of one back end.

#include "auth/backends/keyed_hash.hpp"
#include "auth/backends/link_health.hpp"
#include "auth/backends/request_queue.hpp"
#include "auth/backends/thread_group.hpp"
#include "net/drivers/failure.hpp"

#include <atomic>
#include <condition_variable>
#include <mutex>

namespace troupe::auth::backends {

/// Each worker has one connection, which it opens when it needs it. A further
/// thread keeps the deadlines, schedules health checks and joins the workers.
/// Thread-safe, and no call waits for the back end or for a thread.
class worker_pool {
public:
  struct options {
    link_options link{};
    std::size_t size = 1;
    std::size_t queue_max = 1;
    /// The time between health checks while the back end is connected.
    std::chrono::milliseconds check_interval{15'000};
    /// See `link_health`. It is longer than the clients' usual retry intervals.
    std::chrono::milliseconds failure_hold{300'000};
    /// A kept connection that fails this quickly was closed while it was idle,
    /// and its request is sent again. It must be well below the timeouts.
    std::chrono::milliseconds quick_failure{1'000};
  };

  /// The pool runs until it is retired or `threads` is stopped.
  static std::shared_ptr<worker_pool>
  start(thread_group& threads, std::shared_ptr<const backend> target,
        const options& chosen);
  /// Use `start`.
  worker_pool(std::shared_ptr<const backend> target, const options& chosen);

  /// As `request_queue::submit`. `then` runs on a thread of the pool.
  std::optional<query_result>
  ask(query asked, bool accepts_stale, result_handler then,
      request_queue::clock::time_point fresh_since = {});
  /// Calls `then` also if the result is known at once.
  void ask_and_call(query asked, const result_handler& then);
  /// Counts a request with an inconclusive reply as failed after all.
  void report_outage(const std::string& reason);
  /// Ends the threads after the requests that are under way. Later ones fail.
  void retire();
  void reset_cache();

  const backend& target() const noexcept { return *target_; }
  link_status status() const;
  void add_to(link_stats& stats) const;

private:
  using clock = request_queue::clock;
  using connection_ptr = std::unique_ptr<backend_connection>;
  using connection_use = std::function<void(backend_connection&)>;

  query_key key_of(const query& asked) const;
  void supervise(const std::stop_token& stop);
  void keep_deadlines(const std::stop_token& stop);
  void close(const std::string& reason);
  void work(const std::stop_token& stop);
  void check(connection_ptr& connection, bool after_failure,
             const std::stop_token& stop);
  void send(const request_queue::job& job, connection_ptr& connection,
            const std::stop_token& stop);
  net::drivers::outcome with_connection(connection_ptr& connection,
                                        const connection_use& use,
                                        const std::string& password,
                                        const std::stop_token& stop) const;
  /// Brings the next health check forward. The caller holds the lock.
  void check_soon();

  const std::shared_ptr<const backend> target_;
  const options options_;
  const std::vector<std::string> secrets_;
  const keyed_hash hash_;
  /// Part of each key, so that no request joins one from before a reset.
  std::atomic<std::uint64_t> resets_ = 0;

  mutable std::mutex mutex_; ///< guards all below
  std::condition_variable has_work_;
  std::condition_variable has_deadline_;
  request_queue queue_;
  link_health health_;
  clock::time_point next_check_{}; ///< the maximum while a check is under way
  bool check_due_ = false;
  std::optional<clock::time_point> retired_at_;
  std::string closed_; ///< the reason, or empty while the pool runs
  std::uint64_t requests_ = 0;
  std::uint64_t request_errors_ = 0;
};

} // namespace troupe::auth::backends
