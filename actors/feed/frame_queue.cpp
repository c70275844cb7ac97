#include "actors/feed/frame_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void frame_queue::restart() {
  next_ = 1;
  early_.clear();
  partial_.clear();
  for (auto& frame : released_)
    frame.number = 0;
  delivered_ = 0;
}

bool frame_queue::add(feed_frame&& frame) {
  const auto number = frame.number;
  if (number < next_)
    return true;
  if (frame.previous >= next_ && !early_.contains(frame.previous))
    return false;
  early_.try_emplace(number, std::move(frame));
  while (auto in_order = early_.extract(next_)) {
    ++next_;
    partial_.push_back(std::move(in_order.mapped()));
    if (partial_.back().partial)
      continue;
    position_ = partial_.back().position;
    for (auto& part : partial_)
      released_.push_back(std::move(part));
    partial_.clear();
  }
  return true;
}

std::optional<feed_item> frame_queue::pop() {
  for (; !released_.empty(); released_.pop_front()) {
    auto& first = released_.front();
    if (popped_ < first.items.size())
      return std::move(first.items[popped_++]);
    popped_ = 0;
    delivered_ = std::max(delivered_, first.number);
    is_urgent_ = is_urgent_ || first.wants_confirmation;
  }
  return std::nullopt;
}

bool frame_queue::take_urgency() noexcept {
  return std::exchange(is_urgent_, false);
}

} // namespace troupe::actors
