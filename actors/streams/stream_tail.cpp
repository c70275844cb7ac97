#include "actors/streams/stream_tail.hpp"

#include "protocol/topic.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::actors {

namespace {

/// The newest position of each topic.
using topic_positions = std::map<std::string_view, std::uint64_t>;

bool has_news_for(const stream_tail::waiter& one,
                  const topic_positions& topics) {
  auto prefix = one.filter.substr(0, one.filter.find_first_of("+#"));
  if (prefix.ends_with('/')) // `#` matches its parent level too.
    prefix.remove_suffix(1);
  for (auto at = topics.lower_bound(prefix);
       at != topics.end() && at->first.starts_with(prefix); ++at)
    if (at->second > one.after && protocol::matches(one.filter, at->first))
      return true;
  return false;
}

} // namespace

bool stream_tail::prune() {
  std::erase_if(waiters_,
                [](const waiter& one) { return one.owner.expired(); });
  return !waiters_.empty();
}

std::optional<std::uint64_t> stream_tail::begin_scan(std::uint64_t last) {
  if (scanned_ == 0 || waiters_.size() == 1)
    scanned_ = std::max<std::uint64_t>(last, 1);
  // A reader that is further behind would make the others wait for its scan.
  wake_if(
    [&](const waiter& one) { return one.after < std::min(scanned_, last); });
  auto first = last;
  for (const auto& one : waiters_)
    first = std::min(first, one.after);
  scanned_ = std::max<std::uint64_t>(first, 1);
  return first < last ? std::optional{scanned_} : std::nullopt;
}

void stream_tail::end_scan(const shard::stream_page& topics) {
  topic_positions newest;
  for (const auto& one : topics.messages)
    newest[one.topic] = one.position;
  // The scan says nothing about earlier messages, or about removed ones.
  const auto first =
    std::max(std::exchange(scanned_, topics.examined), topics.floor);
  wake_if([&](waiter& one) {
    if (one.after < first || has_news_for(one, newest))
      return true;
    if (one.after < topics.examined) {
      one.after = topics.examined;
      one.pass(one.after);
    }
    return false;
  });
}

void stream_tail::wake_all() {
  wake_if([](const waiter&) { return true; });
}

void stream_tail::wake_if(const std::function<bool(waiter&)>& is_due) {
  for (auto& one : std::exchange(waiters_, {})) { // The calls may add waiters.
    if (one.owner.expired())
      continue;
    if (is_due(one))
      one.wake();
    else
      waiters_.push_back(std::move(one));
  }
}

} // namespace troupe::actors
