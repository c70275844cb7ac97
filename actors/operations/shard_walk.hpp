#pragma once
// Lists the rows of several shards, and continues behind the key of any row.

#include "base/result.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

namespace troupe::actors {

/// It goes shard by shard. After a split it merges the shards by key, which is
/// the order of the only shard, so that earlier cursors stay valid.
template <class Row>
class shard_walk {
public:
  /// A shard's rows that are read and not used yet.
  struct source {
    std::uint16_t shard = 0;
    std::string after{}; ///< where its next page begins
    std::deque<std::pair<std::string, Row>> rows{}; ///< by key
    bool is_at_end = false;
  };

  /// @param shards  ascending.
  /// @param first  the shard of the key `after`, or 0 if that is empty.
  shard_walk(const std::vector<std::uint16_t>& shards, std::uint16_t first,
             const std::string& after, bool was_split)
    : merges_(was_split) {
    for (const auto shard : shards)
      if (merges_ || shard >= first)
        sources_.push_back({shard, merges_ || shard == first ? after : ""});
  }

  /// The size of a page while so many rows are wanted. Keys are spread evenly,
  /// so twice a shard's share mostly suffices.
  std::size_t page_rows(std::size_t wanted) const noexcept {
    constexpr std::size_t rows_min = 16;
    const auto shards = merges_ ? sources_.size() : 1;
    return std::min(wanted, std::max(rows_min, 2 * wanted / shards));
  }

  /// Calls `use(Row&&)` for each row until that returns false.
  /// @param read  adds a page to a `source&`, and returns a
  /// `base::result<void>`. It empties `after` at the end of the shard.
  template <class Read, class Use>
  base::result<void> run(const Read& read, const Use& use) {
    for (;;) {
      source* next = nullptr;
      for (auto& one : sources_) {
        for (; one.rows.empty() && !one.is_at_end;
             one.is_at_end = one.after.empty())
          if (auto done = read(one); !done)
            return done;
        if (!one.rows.empty()
            && (next == nullptr
                || one.rows.front().first < next->rows.front().first))
          next = &one;
        if (next != nullptr && !merges_)
          break;
      }
      if (next == nullptr || !use(std::move(next->rows.front().second)))
        return {};
      next->rows.pop_front();
    }
  }

private:
  bool merges_;
  std::vector<source> sources_;
};

} // namespace troupe::actors
