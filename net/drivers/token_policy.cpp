#include "net/drivers/token_policy.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::net::drivers {

std::string token_policy::token(clock::time_point now) const {
  return now < expires_at_ ? token_ : std::string{};
}

bool token_policy::should_fetch(clock::time_point now) const {
  return now >= paused_until_ && (is_refused_ || now >= renews_at_);
}

void token_policy::fetched(std::string token, clock::time_point asked_at,
                           clock::duration lifetime) {
  assert(!token.empty());
  if (!is_refused_) // Otherwise the repeated request shows whether it helps.
    next_pause_ = pause_min;
  token_ = std::move(token);
  is_refused_ = false;
  renews_at_ = asked_at + lifetime * 3 / 4;
  expires_at_ = asked_at + lifetime;
}

void token_policy::fetch_failed(clock::time_point now) {
  if (is_refused_)
    expires_at_ = {};
  pause(now);
}

void token_policy::refused(const std::string& token) {
  is_refused_ = is_refused_ || token == token_;
}

void token_policy::replacement_refused(clock::time_point now) {
  if (now >= paused_until_) // Several workers may report the same token.
    pause(now);
}

void token_policy::pause(clock::time_point now) {
  paused_until_ = now + next_pause_;
  next_pause_ = std::min(2 * next_pause_, pause_max);
}

} // namespace troupe::net::drivers
