#include "cluster/raft/read_requests.hpp"

#include <utility>

namespace troupe::cluster {

std::uint64_t read_requests::add(read_callback done, bool awaits_entries) {
  open_.push_back({next_, std::move(done), std::nullopt, awaits_entries});
  return next_++;
}

void read_requests::answered(std::uint64_t number, shard::log_index index) {
  for (auto& x : open_)
    if (x.number == number && !x.index)
      x.index = index;
}

// A callback may ask again: what is done is taken out before it is called.
void read_requests::reached(shard::log_index index) {
  std::deque<request> done;
  std::deque<request> rest;
  for (auto& x : open_)
    (x.index && (*x.index <= index || !x.awaits_entries) ? done : rest)
      .push_back(std::move(x));
  open_ = std::move(rest);
  for (const auto& x : done)
    x.done(x.awaits_entries ? index : *x.index);
}

std::vector<std::uint64_t> read_requests::tick(std::uint64_t ticks) {
  std::vector<std::uint64_t> again;
  for (auto& x : open_) {
    x.age += ticks;
    if (!x.index && x.age - x.asked >= again_after_) {
      x.asked = x.age;
      again.push_back(x.number);
    }
  }
  std::vector<read_callback> failed;
  while (!open_.empty() && open_.front().age >= fail_after_) {
    failed.push_back(std::move(open_.front().done));
    open_.pop_front();
  }
  for (const auto& x : failed)
    x(std::nullopt);
  return again;
}

} // namespace troupe::cluster
