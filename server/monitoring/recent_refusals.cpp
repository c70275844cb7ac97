#include "server/monitoring/recent_refusals.hpp"

namespace troupe::server {

void recent_refusals::add(refusal x) {
  const std::lock_guard lock(mutex_);
  if (const auto known = by_client_.extract(x.client_id)) {
    const auto before = known.mapped();
    if (x.at < before->at + remembered)
      x.times += before->times;
    all_.erase(before);
  } else if (all_.size() == clients_max) {
    by_client_.erase(all_.back().client_id);
    all_.pop_back();
  }
  all_.push_front(std::move(x));
  by_client_.emplace(all_.front().client_id, all_.begin());
}

std::vector<recent_refusals::refusal>
recent_refusals::latest(time_point now) const {
  const std::lock_guard lock(mutex_);
  std::vector<refusal> found;
  for (const auto& x : all_)
    if (now < x.at + remembered)
      found.push_back(x);
  return found;
}

} // namespace troupe::server
