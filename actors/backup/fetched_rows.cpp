#include "actors/backup/fetched_rows.hpp"

#include "storage/keys.hpp"

namespace troupe::actors {

void fetched_rows::seek(std::string_view key) {
  shard_ =
    key.size() < sizeof(std::uint16_t) ? 0 : storage::get<std::uint16_t>(key);
  fetch_from(std::string{key});
}

void fetched_rows::next() {
  if (++at_ < part_.rows.size())
    return;
  if (part_.next_key.empty())
    ++shard_;
  fetch_from(part_.next_key);
}

void fetched_rows::fetch_from(std::string first_key) {
  part_ = {};
  at_ = 0;
  for (; shard_ < shards_; ++shard_) {
    part_ = fetch_(static_cast<std::uint16_t>(shard_), first_key);
    if (!part_.rows.empty())
      return;
    first_key.clear();
  }
}

} // namespace troupe::actors
