#include "rules/sql/arena.hpp"

#include <algorithm>
#include <string>

namespace troupe::rules::sql {

namespace {

constexpr std::size_t smallest_block = std::size_t{16} << 10;
constexpr std::size_t largest_shared_block = std::size_t{256} << 10;

} // namespace

arena_full::arena_full(std::size_t limit)
  : std::length_error{"one message needs more than " + std::to_string(limit)
                      + " bytes of memory"} {}

std::string_view arena::copy(std::string_view bytes) {
  if (bytes.empty())
    return "";
  auto* start = allocate<char>(bytes.size());
  bytes.copy(start, bytes.size());
  return {start, bytes.size()};
}

void arena::reset() noexcept {
  const bool keep = !blocks_.empty() && blocks_.front().size <= smallest_block;
  while (blocks_.size() > (keep ? 1 : 0))
    blocks_.pop_back();
  next_ = keep ? blocks_.front().bytes.get() : nullptr;
  reserved_ = keep ? blocks_.front().size : 0;
  left_in_block_ = reserved_;
}

void arena::add_block(std::size_t size_min) {
  const auto room = limit_ - reserved_;
  if (size_min > room)
    throw arena_full{limit_};
  const auto usual =
    std::clamp(reserved_, smallest_block, largest_shared_block);
  const auto size = std::clamp(usual, size_min, room);
  blocks_.push_back({std::make_unique_for_overwrite<char[]>(size), size});
  next_ = blocks_.back().bytes.get();
  left_in_block_ = size;
  reserved_ += size;
}

} // namespace troupe::rules::sql
