#include "cluster/members/snapshot_window.hpp"

#include <algorithm>

namespace troupe::cluster::members {

namespace {

/// So many parts of the usual size fill the window.
constexpr std::size_t window_parts_max = 16;
/// A confirmation that takes longer shows a queue, and not a long link.
constexpr std::chrono::milliseconds window_delay_max{500};

} // namespace

bool snapshot_window::has_room() const noexcept {
  return unconfirmed_.size() < parts_allowed_ && bytes_ < bytes_max;
}

void snapshot_window::add(std::size_t bytes, time_point now) {
  unconfirmed_.push_back({bytes, now});
  bytes_ += bytes;
  ++next_number_;
}

bool snapshot_window::confirm(std::uint64_t wanted, time_point now) {
  const std::uint64_t oldest = next_number_ - unconfirmed_.size();
  if (wanted <= oldest || wanted > next_number_)
    return false;
  const auto count = static_cast<std::size_t>(wanted - oldest);
  if (now - unconfirmed_.front().sent_at > window_delay_max)
    parts_allowed_ = std::max<std::size_t>(parts_allowed_ / 2, 1);
  else
    parts_allowed_ = std::min(parts_allowed_ + count, window_parts_max);
  for (std::size_t i = 0; i < count; ++i) {
    bytes_ -= unconfirmed_.front().bytes;
    unconfirmed_.pop_front();
  }
  return true;
}

} // namespace troupe::cluster::members
