#include "auth/hooks/instance_health.hpp"

#include <utility>

namespace troupe::auth::hooks {

void instance_health::blame(const std::string& address, hook_point point,
                            std::string reason, time_point now) {
  auto& known = faults_[address];
  known = {known.points | mask_of(point), std::move(reason), now,
           now + trial_interval};
}

void instance_health::sent(const std::string& address, hook_point point,
                           time_point now) {
  if (const auto found = faults_.find(address);
      found != faults_.end() && (found->second.points & mask_of(point)) != 0)
    found->second.trial_at = now + trial_interval;
}

void instance_health::served(const std::string& address, hook_point point) {
  if (const auto found = faults_.find(address); found != faults_.end())
    found->second.points &= ~mask_of(point);
}

bool instance_health::avoids(const std::string& address, hook_point point,
                             time_point now) const {
  const auto found = faults_.find(address);
  return found != faults_.end() && (found->second.points & mask_of(point)) != 0
         && now < found->second.trial_at;
}

std::string instance_health::review(
  time_point now,
  const std::function<presence(const std::string&)>& presence_of) {
  // Without calls, nothing but its connection speaks for an instance.
  constexpr std::chrono::minutes untried_max{5};
  constexpr std::size_t text_bytes_max = 400;
  std::erase_if(faults_, [&](const auto& entry) {
    const auto& known = entry.second;
    const auto state = presence_of(entry.first);
    return state == presence::removed
           || (state == presence::connected
               && now >= known.failed_at + hold_
                           + untried_max * (known.points != 0 ? 1 : 0));
  });
  std::string text;
  for (const auto& [address, known] : faults_)
    if (text.size() < text_bytes_max)
      text += std::string{text.empty() ? "" : "; "} + "the instance at "
              + address + " fails, and others take its calls: " + known.reason;
  return text;
}

} // namespace troupe::auth::hooks
