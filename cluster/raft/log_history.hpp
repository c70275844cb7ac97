#pragma once
// What has to be remembered of entries that are given up.

#include "shard/log/members.hpp"
#include "shard/log/replicated_log.hpp"

#include <deque>

namespace troupe::cluster {

/// The entries of a log up to `index` have so many bytes.
struct log_mark {
  shard::log_index index = 0;
  std::uint64_t bytes = 0;
};

/// Terms and members of the committed entries of a log, as far back as it goes.
class log_history {
public:
  explicit log_history(shard::log_start start = {})
    : marks_{std::move(start)} {}

  /// The next entry. @param members  null: as before.
  void add(shard::log_index index, std::uint64_t term,
           const shard::log_members* members = nullptr);
  /// @param index  not before the start, nor behind the last entry.
  shard::log_start at(shard::log_index index) const;
  /// The log begins behind `index` now.
  void trim(shard::log_index index);

  shard::log_index first() const noexcept { return marks_.front().index; }
  shard::log_index last() const noexcept { return last_; }
  const shard::log_members& members() const noexcept {
    return marks_.back().members;
  }

private:
  /// The start, and every entry with another term or other members than the
  /// one before it.
  std::deque<shard::log_start> marks_;
  shard::log_index last_ = marks_.front().index;
};

} // namespace troupe::cluster
