#pragma once
// The alarm about logins that wait for password hashes.

#include "auth/hash_pool.hpp"
#include "server/monitoring/health_rules.hpp"

namespace troupe::server {

/// It lasts until no login has been delayed or refused for a minute.
inline health_rules::finding
hashing_alarm(const auth::hash_pool::figures& pool,
              std::chrono::steady_clock::time_point now) {
  return {
    "password_hashing_slow",
    pool.congested_at && now - *pool.congested_at < std::chrono::minutes{1},
    "logins wait for password hashing, or are refused as busy. If the "
    "passwords are long and random, set auth.users.hash_algorithm = "
    "\"sha256\" and then set the passwords again. Otherwise raise "
    "auth.users.hash_threads",
    {{"queued", std::to_string(pool.queued)},
     {"refused",
      std::to_string(pool.too_late + pool.queue_full + pool.address_full)}}};
}

} // namespace troupe::server
