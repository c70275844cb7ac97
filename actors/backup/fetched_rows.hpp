#pragma once
// One family of the rows of all shards, as a backup fetches them.

#include "actors/backup/backup_messages.hpp"
#include "storage/state_store.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::actors {

/// Has one part of one shard in memory. Moving the cursor blocks, and throws
/// what `fetch` throws.
class fetched_rows final : public storage::row_cursor {
public:
  using fetcher = std::function<backup_reply(std::uint16_t shard,
                                             const std::string& first_key)>;

  fetched_rows(std::size_t shards, fetcher fetch)
    : shards_(shards),
      fetch_(std::move(fetch)) {}

  void seek(std::string_view key) override;
  void next() override;
  bool valid() const override { return at_ < part_.rows.size(); }
  std::string_view key() const override { return part_.rows[at_].key; }
  std::string_view value() const override { return part_.rows[at_].value; }

private:
  /// Fetches parts until one has a row, or the last shard is done.
  void fetch_from(std::string first_key);

  std::size_t shards_;
  fetcher fetch_;
  std::size_t shard_ = 0; ///< of `part_`
  backup_reply part_;
  std::size_t at_ = 0;
};

} // namespace troupe::actors
