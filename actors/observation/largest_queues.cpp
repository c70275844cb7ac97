#include "actors/observation/largest_queues.hpp"

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>

namespace troupe::actors {

namespace {

/// Keeps the five highest bits of the size.
auto queue_rank(const largest_queues::holder& session) noexcept {
  const auto step =
    std::max<std::size_t>(1, std::bit_floor(session.bytes) / 16);
  return std::tuple{session.bytes / step * step, session.who.reactor,
                    session.bytes, session.who.slot};
}

} // namespace

void largest_queues::add(holder session) {
  if (session.bytes == 0)
    return;
  holders_.push_back(session);
  if (holders_.size() >= 2 * kept_)
    trim();
}

void largest_queues::trim() {
  std::ranges::sort(holders_, std::ranges::greater{}, queue_rank);
  holders_.resize(std::min(holders_.size(), kept_));
}

std::vector<largest_queues::holder> largest_queues::take() {
  trim();
  return std::exchange(holders_, {});
}

} // namespace troupe::actors
