#include "admin/operations/access/login_limits.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::admin {

namespace {

constexpr std::size_t login_counters_max = 10'000;

/// Bounds the memory of a counter. No user name or address is this long.
std::string counter_key(std::string_view key) {
  return std::string{key.substr(0, 128)};
}

} // namespace

login_limits& login_limits::of_process() {
  static login_limits limits;
  return limits;
}

std::optional<login_limits::lock>
login_limits::find_lock(std::string_view name, std::string_view address,
                        clock::time_point now) {
  const std::lock_guard guard(mutex_);
  if (const auto remaining = names_.locked_for(name, now))
    return lock{*remaining, false};
  if (const auto remaining = addresses_.locked_for(address, now))
    return lock{*remaining, true};
  return std::nullopt;
}

void login_limits::failed(std::string_view name, std::string_view address,
                          clock::time_point now) {
  const std::lock_guard guard(mutex_);
  names_.count(name, now);
  addresses_.count(address, now);
}

void login_limits::unlock_name(std::string_view name) {
  const std::lock_guard guard(mutex_);
  names_.reset(name);
}

void login_limits::unlock_address(std::string_view address) {
  const std::lock_guard guard(mutex_);
  addresses_.reset(address);
}

std::optional<std::chrono::seconds>
login_limits::counters::locked_for(std::string_view key,
                                   clock::time_point now) const {
  const auto found = by_key_.find(counter_key(key));
  if (found == by_key_.end() || found->second.failures < limit_
      || now >= found->second.expires)
    return std::nullopt;
  return std::chrono::ceil<std::chrono::seconds>(found->second.expires - now);
}

void login_limits::counters::count(std::string_view key,
                                   clock::time_point now) {
  const auto stored_key = counter_key(key);
  if (!by_key_.contains(stored_key))
    make_room(now);
  auto& entry = by_key_[stored_key];
  if (now >= entry.expires)
    entry = {0, now + period};
  if (++entry.failures >= limit_)
    entry.expires = now + period;
}

void login_limits::counters::reset(std::string_view key) {
  by_key_.erase(counter_key(key));
}

/// Drops the counter with the fewest failures, so that a flood of invented
/// names does not lift a lock.
void login_limits::counters::make_room(clock::time_point now) {
  if (by_key_.size() < login_counters_max)
    return;
  std::erase_if(by_key_,
                [&](const auto& entry) { return now >= entry.second.expires; });
  if (by_key_.size() >= login_counters_max)
    by_key_.erase(std::min_element(
      by_key_.begin(), by_key_.end(), [](const auto& a, const auto& b) {
        return std::tie(a.second.failures, a.second.expires)
               < std::tie(b.second.failures, b.second.expires);
      }));
}

} // namespace troupe::admin
