#include "actors/devices/request_limiter.hpp"

#include "protocol/hash.hpp"

#include <iterator>
#include <string>

namespace troupe::actors {

bool request_limiter::admit(std::string_view device, time_point now) {
  return !rate_.limits() || take(device, rate_, false, now) == now;
}

std::optional<request_limiter::time_point>
request_limiter::charge(const sender& from, std::string_view device,
                        time_point now) {
  if (!rate_.limits())
    return std::nullopt;
  const auto client =
    std::string{from.tenant} + '>' + std::string{from.client_id} + '>';
  const auto due = take(client + std::string{device}, rate_, true, now);
  if (due == now)
    return std::nullopt;
  if (!from.serves_others)
    return due;
  return take(client, {rate_.tokens * reserve_factor, rate_.per}, true, now);
}

request_limiter::time_point request_limiter::take(std::string_view key,
                                                  base::token_rate rate,
                                                  bool may_borrow,
                                                  time_point now) {
  const auto hash = protocol::hash64(key);
  auto& part = stripes_[hash % stripes_.size()];
  const std::lock_guard lock(part.mutex);
  auto& buckets = part.buckets;
  if (now >= part.next_sweep) { // A full bucket is the same as a new one.
    for (auto at = buckets.begin(); at != buckets.end();) {
      auto& bucket = at->second;
      const bool is_full =
        bucket.ready_at(bucket.rate().capacity(), now) == now;
      at = is_full ? buckets.erase(at) : std::next(at);
    }
    part.next_sweep = now + std::chrono::seconds{1};
  }
  auto& bucket = buckets.try_emplace(hash, rate, now).first->second;
  if (!may_borrow)
    return bucket.take(1, now) ? now : bucket.ready_at(1, now);
  if (bucket.tokens(now) >= 0)
    bucket.charge(1, now);
  return bucket.ready_at(0, now);
}

std::size_t request_limiter::size() const {
  std::size_t count = 0;
  for (const auto& part : stripes_) {
    const std::lock_guard lock(part.mutex);
    count += part.buckets.size();
  }
  return count;
}

} // namespace troupe::actors
