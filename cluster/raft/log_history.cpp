#include "cluster/raft/log_history.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::cluster {

void log_history::add(shard::log_index index, std::uint64_t term,
                      const shard::log_members* members) {
  assert(index == last_ + 1);
  last_ = index;
  if (members != nullptr || marks_.back().term != term)
    marks_.push_back(
      {index, term, members != nullptr ? *members : marks_.back().members});
}

shard::log_start log_history::at(shard::log_index index) const {
  assert(first() <= index && index <= last_);
  const auto behind = std::upper_bound(
    marks_.begin(), marks_.end(), index,
    [](shard::log_index x, const shard::log_start& y) { return x < y.index; });
  auto made = *std::prev(behind);
  made.index = index;
  return made;
}

void log_history::trim(shard::log_index index) {
  auto start = at(index);
  while (!marks_.empty() && marks_.front().index <= index)
    marks_.pop_front();
  marks_.push_front(std::move(start));
}

} // namespace troupe::cluster
