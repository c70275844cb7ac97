#include "shard/state/shared_records.hpp"

#include <utility>

namespace troupe::shard {

shared_records::outcome shared_records::put(const put_record_command& x,
                                            std::uint64_t revision) {
  const auto at = all_.find(x.key);
  const auto now = at == all_.end() ? 0 : at->second.revision;
  if (x.expected != put_record_command::any && x.expected != now)
    return outcome::other;
  if (x.value ? at != all_.end() && at->second.value == *x.value
              : at == all_.end())
    return outcome::same;
  if (x.value)
    all_.insert_or_assign(x.key, shared_record{revision, *x.value});
  else
    all_.erase(at);
  if (has_disk_)
    changed_.insert(x.key);
  return outcome::changed;
}

void shared_records::load(std::string&& key, shared_record&& x) {
  all_.insert_or_assign(std::move(key), std::move(x));
}

const shared_record* shared_records::find(std::string_view key) const {
  const auto at = all_.find(key);
  return at == all_.end() ? nullptr : &at->second;
}

} // namespace troupe::shard
