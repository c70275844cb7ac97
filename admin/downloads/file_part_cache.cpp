#include "admin/downloads/file_part_cache.hpp"

#include <utility>

namespace troupe::admin {

file_part_cache::part file_part_cache::find(const std::string& key,
                                            time_point now) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end())
    return nullptr;
  entries_.splice(entries_.end(), entries_, found->second);
  found->second->used_at = now;
  return found->second->bytes;
}

void file_part_cache::add(const std::string& key, part bytes, time_point now) {
  if (find(key, now))
    return;
  bytes_ += bytes->size();
  by_key_[key] =
    entries_.insert(entries_.end(), entry{key, std::move(bytes), now});
  while (bytes_ > bytes_max_)
    drop_oldest();
}

void file_part_cache::drop_unused_since(time_point limit) {
  while (!entries_.empty() && entries_.front().used_at < limit)
    drop_oldest();
}

void file_part_cache::drop_oldest() {
  bytes_ -= entries_.front().bytes->size();
  by_key_.erase(entries_.front().key);
  entries_.pop_front();
}

} // namespace troupe::admin
