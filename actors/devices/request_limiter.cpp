#include "actors/devices/request_limiter.hpp"

#include "protocol/hash.hpp"

#include <iterator>

namespace troupe::actors {

bool request_limiter::admit(std::string_view device, time_point now) {
  if (!rate_.limits())
    return true;
  const auto hash = protocol::hash64(device);
  auto& part = stripes_[hash % stripes_.size()];
  const std::lock_guard lock(part.mutex);
  auto& buckets = part.buckets;
  if (now >= part.next_sweep) { // A full bucket is the same as a new one.
    const auto full = static_cast<std::int64_t>(rate_.capacity());
    for (auto at = buckets.begin(); at != buckets.end();)
      at = at->second.tokens(now) >= full ? buckets.erase(at) : std::next(at);
    part.next_sweep = now + std::chrono::seconds{1};
  }
  return buckets.try_emplace(hash, rate_, now).first->second.take(1, now);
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
