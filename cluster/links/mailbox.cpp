#include "cluster/links/mailbox.hpp"

namespace troupe::cluster::links {

mailbox::mailbox(const hub_options& options, std::function<void()> wake)
  : queue_max_{options.limits.consensus_queue_max, options.bulk_queue_max},
    wake_(std::move(wake)) {}

/// Counts it, too. Under the lock.
bool mailbox::admit(const letter& x) {
  const auto found = doors_.find(x.to);
  if (found == doors_.end())
    return false;
  auto& its = found->second[static_cast<std::size_t>(x.lane)];
  const auto before = its.in_box + its.waiting;
  const auto most = queue_max_[static_cast<std::size_t>(x.lane)];
  if (!its.open || x.bytes.size() > its.message_max
      || (before != 0 && before + x.bytes.size() > most)) {
    ++its.dropped;
    return false;
  }
  its.in_box += x.bytes.size();
  return true;
}

bool mailbox::put(letter x) {
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    if (!admit(x))
      return false;
    first = letters_.empty();
    letters_.push_back(std::move(x));
  }
  if (first)
    wake_();
  return true;
}

std::size_t mailbox::put(std::vector<letter>& all) {
  std::size_t dropped = 0;
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = letters_.empty();
    for (auto& x : all)
      if (admit(x))
        letters_.push_back(std::move(x));
      else
        ++dropped;
    first = first && !letters_.empty();
  }
  all.clear();
  if (first)
    wake_();
  return dropped;
}

void mailbox::open(node_id peer, lane x, std::uint64_t message_max) {
  const std::lock_guard lock(mutex_);
  auto& its = at(peer, x);
  its.open = true;
  its.message_max = message_max;
  its.waiting = 0;
}

void mailbox::close(node_id peer, lane x) {
  const std::lock_guard lock(mutex_);
  auto& its = at(peer, x);
  its.open = false;
  its.in_box = its.waiting = 0;
  std::erase_if(letters_, [&](const letter& one) {
    return one.to == peer && one.lane == x;
  });
}

void mailbox::take(std::vector<letter>& to) {
  const std::lock_guard lock(mutex_);
  to.swap(letters_);
  for (auto& [node, its] : doors_)
    for (auto& one : its)
      one.waiting += std::exchange(one.in_box, 0);
}

void mailbox::set_waiting(node_id peer, lane x, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  at(peer, x).waiting = bytes;
}

void mailbox::publish(std::vector<peer_status> status) {
  const std::lock_guard lock(mutex_);
  for (auto& one : status)
    for (const auto x : {lane::consensus, lane::bulk})
      one.of[static_cast<std::size_t>(x)].messages_dropped +=
        at(one.node, x).dropped;
  status_ = std::move(status);
}

std::vector<peer_status> mailbox::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

} // namespace troupe::cluster::links
