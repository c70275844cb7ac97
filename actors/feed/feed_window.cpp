#include "actors/feed/feed_window.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::actors {

namespace {

/// For each node. A silent node gets no more once its groups' leases are used
/// up, and what the other nodes lose here they have long had.
constexpr std::size_t overflowed_assignments_max = 65'536;

bool is_assignment(const feed_item& item) {
  const auto* given = std::get_if<group_message>(&item);
  return given != nullptr ? static_cast<bool>(given->position)
                          : std::holds_alternative<unclaimed_message>(item);
}

} // namespace

void feed_window::restart(shard::log_index applied) {
  while (!records_.empty())
    drop_oldest();
  first_ = last_ = applied;
}

void feed_window::open(shard::log_index index, shard::time_point now) {
  open_ = {index, now, 0, {}};
  is_open_ = true;
}

void feed_window::add(shard::node_life to, feed_item&& what) {
  open_.bytes += item_bytes(what);
  open_.items.push_back({to, std::move(what)});
}

void feed_window::close() {
  is_open_ = false;
  last_ = open_.index;
  if (open_.items.empty())
    return;
  bytes_ += open_.bytes;
  open_.bytes_before = std::exchange(bytes_ever_, bytes_ever_ + open_.bytes);
  records_.push_back(std::exchange(open_, {}));
}

void feed_window::confirm(shard::log_index index) noexcept {
  confirmed_ = std::max(confirmed_, index);
}

void feed_window::trim(shard::time_point now) {
  const auto overflows = [&] {
    return bytes_ > bytes_max_
           && (now - records_.front().applied_at >= grace
               || (bytes_ > burst_factor * bytes_max_ && records_.size() > 1));
  };
  while (!records_.empty()
         && (records_.front().index <= confirmed_ || overflows()))
    drop_oldest();
  for (auto at = overflowed_.begin(); at != overflowed_.end();) {
    auto& kept = at->second;
    while (!kept.empty() && kept.front().first <= confirmed_)
      kept.pop_front();
    at = kept.empty() ? overflowed_.erase(at) : std::next(at);
  }
}

void feed_window::drop_oldest() {
  auto& oldest = records_.front();
  if (oldest.index > confirmed_)
    for (auto& item : oldest.items) {
      if (!is_assignment(item.what))
        continue;
      if (auto* given = std::get_if<group_message>(&item.what))
        given->message.reset();
      auto& kept = overflowed_[item.to];
      if (kept.size() == overflowed_assignments_max)
        kept.pop_front();
      kept.emplace_back(oldest.index, std::move(item.what));
    }
  first_ = oldest.index;
  bytes_ -= oldest.bytes;
  records_.pop_front();
}

feed_place feed_window::place() const noexcept {
  return is_open_ ? feed_place{open_.index, open_.items.size()}
                  : feed_place{last_ + 1, 0};
}

feed_window::iterator feed_window::after(shard::log_index index) const {
  if (records_.empty() || records_.back().index <= index)
    return records_.end();
  return std::partition_point(
    records_.begin(), records_.end(),
    [index](const record& x) { return x.index <= index; });
}

std::vector<feed_item> feed_window::assignments(shard::node_life of,
                                                shard::log_index index) const {
  std::vector<feed_item> found;
  if (const auto kept = overflowed_.find(of); kept != overflowed_.end())
    for (const auto& item : kept->second)
      if (item.first > index)
        found.push_back(item.second);
  for (auto at = after(index); at != end(); ++at)
    for (const auto& item : at->items)
      if (item.to == of && is_assignment(item.what))
        found.push_back(item.what);
  return found;
}

} // namespace troupe::actors
