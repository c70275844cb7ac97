#include "actors/feed/group_arrivals.hpp"

#include "shard/shares.hpp"

#include <algorithm>

namespace troupe::actors {

group_arrivals::progress group_arrivals::add(group_message&& what,
                                             members state) {
  const auto at = groups_.try_emplace({what.share_name, what.filter}).first;
  if (what.position
      && at->second.bytes >= shard::node_share(bytes_max, shards_))
    what.message.reset();
  if (what.message)
    at->second.bytes += what.message->memory();
  const bool is_recall = what.terms.recall != 0; // It has nothing to read.
  at->second.waiting.push_back({std::move(what), is_recall});
  return advance(at, state);
}

group_arrivals::progress group_arrivals::supply(const shard::fetch_read& read,
                                                const shard::fetched_page& page,
                                                members state) {
  const auto at = groups_.find({read.share_name, read.filter});
  if (at == groups_.end())
    return {};
  at->second.is_reading = false;
  const auto answer_bytes = shard::link_share(std::size_t{2} << 20, shards_);
  std::size_t bytes = 0;
  for (const auto& one : page.messages)
    bytes += one.message->memory();
  if (bytes != 0)
    read_size_ = std::clamp<std::size_t>(
      answer_bytes * page.messages.size() / bytes, 1, read_max);
  for (auto& x : at->second.waiting) {
    const auto sequence = x.what.position.sequence;
    if (x.what.message
        || !std::binary_search(read.only.begin(), read.only.end(), sequence))
      continue;
    const auto found = std::find_if(
      page.messages.begin(), page.messages.end(),
      [&](const auto& one) { return one.position.sequence == sequence; });
    x.is_gone = found == page.messages.end();
    if (x.is_gone)
      continue;
    x.what.message = found->message;
    at->second.bytes += found->message->memory();
  }
  return advance(at, state);
}

group_arrivals::progress group_arrivals::advance(group_map::iterator at,
                                                 members state) {
  progress next;
  auto& waiting = at->second.waiting;
  if (state == members::gone)
    for (auto& x : std::exchange(waiting, {})) {
      if (x.what.terms.recall != 0) // A former member may have a queue.
        next.ready.push_back(std::move(x.what));
      else
        next.returned.push_back(
          {x.what.share_name, x.what.filter, x.what.position});
    }
  for (; !waiting.empty()
         && (waiting.front().what.message || waiting.front().is_gone);
       waiting.pop_front()) {
    if (const auto& message = waiting.front().what.message)
      at->second.bytes -= message->memory();
    next.ready.push_back(std::move(waiting.front().what));
  }
  if (waiting.empty()) {
    groups_.erase(at);
    return next;
  }
  if (std::exchange(at->second.is_reading, true))
    return next;
  shard::fetch_read read;
  read.share_name = at->first.first;
  read.filter = at->first.second;
  auto& only = read.only;
  for (auto x = waiting.begin(); x != waiting.end() && only.size() < read_size_;
       ++x)
    if (!x->what.message && !x->is_gone)
      only.push_back(x->what.position.sequence);
  std::sort(only.begin(), only.end());
  only.erase(std::unique(only.begin(), only.end()), only.end());
  read.limit = only.size();
  next.read = std::move(read);
  return next;
}

} // namespace troupe::actors
