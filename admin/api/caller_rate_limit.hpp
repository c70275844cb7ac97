#pragma once
// A rate limit that applies to each caller of the HTTP API separately.

#include "admin/api/api_request.hpp"
#include "base/token_bucket.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace troupe::admin {

/// Keeps a token bucket for each API key and each dashboard user, and one for
/// all callers without credentials. Not thread-safe.
class caller_rate_limit {
public:
  using time_point = base::token_bucket::time_point;

  explicit caller_rate_limit(base::token_rate rate) : rate_(rate) {}

  /// Counts one request, unless the caller is over the limit.
  /// @returns nullopt if the request is allowed, or else the time until the
  ///          next one is, rounded up.
  std::optional<std::chrono::seconds> take(const api_caller& caller,
                                           time_point now) {
    const std::pair key{caller.as, caller.name};
    if (!buckets_.contains(key))
      forget_full_buckets(now);
    auto& bucket = buckets_.try_emplace(key, rate_, now).first->second;
    if (bucket.take(1, now))
      return std::nullopt;
    return std::chrono::ceil<std::chrono::seconds>(bucket.ready_at(1, now)
                                                   - now);
  }

private:
  /// A full bucket equals a new one, so deleted keys and users leave nothing.
  void forget_full_buckets(time_point now) {
    for (auto at = buckets_.begin(); at != buckets_.end();)
      at = at->second.ready_at(rate_.capacity(), now) == now
             ? buckets_.erase(at)
             : std::next(at);
  }

  base::token_rate rate_;
  std::map<std::pair<api_caller::kind, std::string>, base::token_bucket>
    buckets_;
};

} // namespace troupe::admin
