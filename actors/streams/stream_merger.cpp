#include "actors/streams/stream_merger.hpp"

#include "shard/command.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace troupe::actors {

namespace {

constexpr auto no_horizon = ~std::uint64_t{0};

} // namespace

stream_merger::stream_merger(shard::stream_selection selection,
                             stream_cursor cursor,
                             const protocol::topic_keys& keys,
                             std::vector<std::uint64_t> key_changes,
                             std::uint64_t split)
  : selection_(std::move(selection)),
    cursor_(std::move(cursor)),
    key_changes_(std::move(key_changes)) {
  std::string_view filter = selection_.filter;
  if (!key_changes_.empty() && keys.key_of(filter))
    filter = "#"; // Older messages of the key may be in any shard.
  shard::for_each_shard_of(
    filter, cursor_.positions.size(), keys,
    [this](std::uint16_t number) { parts_.emplace_back().shard = number; });
  if (split == 0)
    return;
  key_changes_.insert(std::ranges::lower_bound(key_changes_, split), split);
  if (parts_.front().shard != 0 && cursor_.positions.front() < split)
    parts_.emplace(parts_.begin());
}

bool stream_merger::take_progress() noexcept {
  return std::exchange(has_progress_, false);
}

void stream_merger::forget_gap() noexcept {
  if (std::exchange(cursor_.has_gap, false))
    has_progress_ = true;
}

void stream_merger::advance(std::uint16_t shard,
                            std::uint64_t position) noexcept {
  if (position <= cursor_.positions[shard])
    return;
  cursor_.positions[shard] = position;
  has_progress_ = true;
}

void stream_merger::begin_after(std::uint16_t shard, std::uint64_t position) {
  advance(shard, std::max<std::uint64_t>(position, 1));
}

void stream_merger::begin_after_floor(std::uint16_t shard,
                                      std::uint64_t floor) {
  if (!key_changes_.empty() && floor > key_changes_.front())
    part_of(shard).first_floor = floor;
  else
    begin_after(shard, floor);
}

stream_merger::part& stream_merger::part_of(std::uint16_t shard) noexcept {
  return *std::ranges::lower_bound(parts_, shard, {}, &part::shard);
}

std::uint64_t stream_merger::reached(const part& one) const noexcept {
  const auto position = cursor_.positions[one.shard];
  return position != 0 ? position : one.first_floor;
}

std::vector<std::uint16_t> stream_merger::shards() const {
  return parts_ | std::views::transform(&part::shard)
         | std::ranges::to<std::vector>();
}

std::uint64_t stream_merger::horizon() const noexcept {
  for (const auto position : key_changes_)
    for (const auto& one : parts_)
      if (reached(one) < position && !(one.at_end && one.messages.empty()))
        return position;
  return no_horizon;
}

std::vector<stream_merger::request> stream_merger::take_requests(bool follows) {
  const auto end = horizon();
  std::vector<request> requests;
  for (auto& one : parts_)
    if (one.messages.empty() && (follows || !one.at_end)
        && (end == no_horizon || reached(one) < end)
        && !std::exchange(one.is_requested, true))
      requests.push_back({one.shard, cursor_.positions[one.shard], one.at_end});
  return requests;
}

bool stream_merger::add(std::uint16_t shard, shard::stream_page&& page) {
  auto& its = part_of(shard);
  its.is_requested = false;
  const auto position = reached(its);
  if (position == 0 && page.floor > horizon()) {
    its.first_floor = page.floor;
    return false;
  }
  if (const auto end = std::max(horizon(), page.floor); page.examined > end) {
    std::erase_if(page.messages,
                  [end](const auto& one) { return one.position > end; });
    page.examined = end;
    page.at_end = false;
  }
  const bool has_gap =
    position != 0 && position < std::min(page.floor, selection_.up_to);
  cursor_.has_gap = cursor_.has_gap || has_gap;
  begin_after(shard, page.messages.empty() ? page.examined : page.floor);
  its.messages = std::move(page.messages);
  for (const auto& one : its.messages)
    bytes_ += one.memory();
  std::reverse(its.messages.begin(), its.messages.end());
  its.examined = page.examined;
  its.at_end = page.at_end;
  return has_gap;
}

void stream_merger::drop_pages() {
  for (auto& one : parts_)
    one = {.shard = one.shard,
           .at_end = one.at_end && one.messages.empty(),
           .first_floor = one.first_floor};
  bytes_ = 0;
}

std::size_t stream_merger::oldest() const noexcept {
  auto found = parts_.size();
  for (std::size_t i = 0; i < parts_.size(); ++i)
    if (!parts_[i].messages.empty()
        && (found == parts_.size()
            || parts_[i].messages.back().position
                 < parts_[found].messages.back().position))
      found = i;
  return found;
}

const shard::stream_message* stream_merger::peek() const noexcept {
  const auto place = oldest();
  return place == parts_.size() ? nullptr : &parts_[place].messages.back();
}

const shard::stream_message* stream_merger::peek_in_order() const noexcept {
  const auto* next = peek();
  const auto may_precede = [&](const part& one) {
    return one.messages.empty() && !one.at_end && reached(one) < next->position;
  };
  if (next == nullptr || std::any_of(parts_.begin(), parts_.end(), may_precede))
    return nullptr;
  return next;
}

shard::stream_message stream_merger::pop() {
  auto& its = parts_[oldest()];
  auto message = std::move(its.messages.back());
  its.messages.pop_back();
  bytes_ -= message.memory();
  advance(its.shard, its.messages.empty() ? its.examined : message.position);
  if (its.messages.empty())
    its.messages.shrink_to_fit();
  // The topic may continue in any shard, so none may skip its floor silently.
  if (const auto change =
        std::ranges::lower_bound(key_changes_, message.position);
      change != key_changes_.end())
    for (const auto& one : parts_)
      if (cursor_.positions[one.shard] == 0)
        begin_after(one.shard, std::min(one.first_floor, *change));
  return message;
}

bool stream_merger::is_exhausted() const noexcept {
  return std::all_of(parts_.begin(), parts_.end(), [](const part& one) {
    return one.messages.empty() && one.at_end;
  });
}

} // namespace troupe::actors
