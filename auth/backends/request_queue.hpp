#pragma once
// Decides which requests go to a back end, and which are answered without it.

#include "auth/backends/answer_cache.hpp"
#include "auth/backends/backend_link.hpp"

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace troupe::auth::backends {

/// A reply, or the failure that prevented it.
struct query_result {
  std::shared_ptr<const reply> answer{}; ///< null after a failure
  validity valid_for{};
  bool queue_full = false;
  std::string error{}; ///< without secrets
  /// With an inconclusive answer: the expired one, if the client may use it.
  std::shared_ptr<const reply> stale{};
  /// An earlier request got the same answer, by the cache or by waiting for it.
  bool is_repeated = false;
  /// When the back end was asked, if the answer is a hit in the cache.
  std::optional<std::chrono::steady_clock::time_point> cached_since{};
};
using result_handler = std::function<void(const query_result&)>;

/// The cache, the queue and the requests in flight of one back end. Equal
/// queries are sent once. It calls no handler, but returns those that are due.
/// Not thread-safe, and callers pass the time.
class request_queue {
public:
  using clock = std::chrono::steady_clock;

  struct job {
    query_key key;
    query request;
    /// A cached answer that is older only replaces a late or failed one.
    clock::time_point fresh_since{};
  };
  struct delivery {
    result_handler then;
    query_result result;
  };
  using deliveries = std::vector<delivery>;

  /// @param queue_max  the most requests that wait for a result.
  request_queue(const link_options& options, std::size_t queue_max);

  /// @param accepts_stale  whether an expired answer may replace a late or
  ///                       failed one.
  /// @returns the result, or nothing if `then` will be in a delivery.
  std::optional<query_result> submit(job asked, bool accepts_stale,
                                     result_handler then,
                                     clock::time_point now);
  bool has_job() const noexcept { return !unsent_.empty(); }
  /// The oldest job, which must be passed to `succeed` or `fail`.
  job take_job();
  /// @param lifetime  limits the time for which the answer is cached.
  deliveries succeed(const query_key& key, std::shared_ptr<const reply> answer,
                     clock::duration lifetime, clock::time_point now);
  /// @param is_outage  whether other requests are likely to fail too.
  deliveries fail(const query_key& key, const std::string& error,
                  bool is_outage);
  /// Fails all jobs that were not taken.
  deliveries fail_unsent(const std::string& error);

  /// Fails the jobs that were queued for too long, and gives expired answers to
  /// the requests that have waited for `refresh_wait`.
  deliveries expire(clock::time_point now);
  /// When `expire` next has an expired answer to give.
  clock::time_point next_deadline() const;

  /// Empties the cache, and keeps the pending answers out of it.
  /// @returns the entries, to be freed without a lock.
  answer_cache reset_cache();
  /// @returns whether there may be more outdated entries.
  bool sweep_cache(clock::time_point now);

  bool idle() const noexcept { return pending_.empty(); }
  /// Adds the cache hits, the queue length and the cache size.
  void add_to(link_stats& stats) const;

private:
  struct waiter {
    result_handler then; ///< empty once it was delivered
    std::shared_ptr<const reply> stale;
    clock::time_point stale_at;
  };
  struct pending_query {
    query request; ///< until the job is taken
    clock::time_point queued_at;
    bool cacheable = true;
    std::vector<std::shared_ptr<waiter>> waiters{};
  };

  pending_query& enqueue(job asked, clock::time_point now);
  void complete(const query_key& key, const query_result& result,
                deliveries& due);
  query_result use_stale(std::shared_ptr<const reply> answer);

  link_options options_;
  std::size_t queue_max_;
  answer_cache cache_;
  std::map<query_key, pending_query> pending_;
  std::deque<query_key> unsent_;
  std::deque<std::shared_ptr<waiter>> with_stale_; ///< ordered by `stale_at`
  std::size_t waiting_ = 0;
  /// The back end has failed or was slow since its last answer.
  bool failing_ = false;
  clock::time_point next_probe_{};
  std::uint64_t cache_hits_ = 0;
  std::uint64_t stale_hits_ = 0;
};

} // namespace troupe::auth::backends
