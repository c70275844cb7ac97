#include "actors/streams/stream_budget.hpp"

#include "shard/streams/stream_records.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

std::uint32_t stream_budget::page_bytes() const noexcept {
  constexpr std::size_t bytes_min = 8'192;
  const auto room = limit_ - std::min(limit_, used());
  return static_cast<std::uint32_t>(std::clamp<std::size_t>(
    room / 256, bytes_min, shard::stream_page_bytes_max));
}

std::size_t stream_budget::response_bytes() const noexcept {
  constexpr std::size_t bytes_min = 65'536;
  const auto half = limit_ / 2;
  return std::max((half - std::min(half, used())) / 8, bytes_min);
}

bool stream_account::asks_for_room(std::size_t bytes) noexcept {
  if (budget_->used() + bytes <= budget_->limit_)
    return true;
  ++budget_->shortages_;
  return used_ == 0;
}

void stream_account::change(std::size_t before, std::size_t after) noexcept {
  assert(before <= used_);
  used_ += after - before; // It wraps around when the part shrinks.
  budget_->used_ += after - before;
}

void stream_charge::set(std::size_t bytes) noexcept {
  if (bytes != bytes_)
    account_->change(std::exchange(bytes_, bytes), bytes);
}

} // namespace troupe::actors
