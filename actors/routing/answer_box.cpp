#include "actors/routing/answer_box.hpp"

#include "actors/routing/routing_shared.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::actors {

std::unique_lock<std::mutex> answer_places::fill(std::size_t place) {
  std::unique_lock lock(mutex_);
  assert(place < is_filled_.size());
  if (!is_filled_[place] && ++filled_ == is_filled_.size())
    complete_.notify_one();
  is_filled_[place] = true;
  return lock;
}

std::unique_lock<std::mutex> answer_places::wait(const routing_shared& node,
                                                 const wait_limit& limit) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds shutdown_poll{100};
  const auto is_complete = [this] { return filled_ == is_filled_.size(); };
  // A simulated node has no threads, so this one does its work. A wait with a
  // timeout ends there when nobody has anything to do.
  const auto& drive = node.options.world.drive;
  while (drive && !is_complete() && (drive() || !limit.timeout)) {
  }
  const auto deadline =
    limit.timeout ? clock::now() + *limit.timeout : clock::time_point::max();
  std::unique_lock lock(mutex_);
  while (!drive && !is_complete() && clock::now() < deadline
         && !limit.stop.stop_requested()
         && !(limit.ends_at_shutdown && node.no_more_questions.load()))
    complete_.wait_until(lock, limit.stop,
                         limit.ends_at_shutdown
                           ? std::min(deadline, clock::now() + shutdown_poll)
                           : deadline,
                         is_complete);
  is_filled_.assign(is_filled_.size(), false);
  filled_ = 0;
  return lock;
}

} // namespace troupe::actors
