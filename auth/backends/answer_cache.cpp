#include "auth/backends/answer_cache.hpp"

#include <utility>

namespace troupe::auth::backends {

const answer_cache::entry* answer_cache::find(const query_key& key,
                                              clock::time_point now) const {
  const auto found = index_.find(key);
  if (found == index_.end() || now >= found->second->expires_at + stale_max_)
    return nullptr;
  return &*found->second;
}

void answer_cache::store(entry added) {
  const auto place = entries_.insert(entries_.end(), std::move(added));
  const auto [found, is_new] = index_.try_emplace(place->key, place);
  if (!is_new)
    entries_.erase(std::exchange(found->second, place));
  if (index_.size() > max_count_)
    drop_oldest();
}

bool answer_cache::drop_outdated(clock::time_point now, std::size_t limit) {
  for (; limit != 0; --limit) {
    if (entries_.empty() || now < entries_.front().expires_at + stale_max_)
      return false;
    drop_oldest();
  }
  return true;
}

answer_cache answer_cache::take_all() {
  answer_cache taken{max_count_, stale_max_};
  taken.entries_.swap(entries_);
  taken.index_.swap(index_);
  return taken;
}

void answer_cache::drop_oldest() {
  index_.erase(entries_.front().key);
  entries_.pop_front();
}

} // namespace troupe::auth::backends
