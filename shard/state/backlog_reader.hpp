#pragma once
// Reads the stored messages of a session, page by page.

#include "shard/state/holder_table.hpp"

#include <unordered_map>

namespace troupe::shard {

/// Answers `fetch_read`s from the disk and from memory. It changes no row.
class backlog_reader {
public:
  backlog_reader(shard_context& context, filter_table& filters,
                 backlog_store& backlog, holder_table& holders)
    : context_(context),
      filters_(filters),
      backlog_(backlog),
      holders_(holders) {}

  void on(fetch_read& x, time_point now);
  /// Whether this part asked for the disk read with this token.
  bool awaits(std::uint64_t token) const { return reading_.contains(token); }
  void answer(backlog_finds&& found, time_point now);

private:
  struct fetching {
    fetch_read what;
    std::uint64_t floor;
    /// Of a group's read: the messages that were in memory when it began.
    std::vector<backlog_finds::one> resident{};
  };

  void read_group(const fetch_read& x);
  void finish_group(const fetch_read& x,
                    std::vector<backlog_finds::one>&& messages);
  void finish_fetch(const fetch_read& x, fetched_page&& page,
                    backlog_finds&& found, std::uint64_t floor, time_point now);

  shard_context& context_;
  filter_table& filters_;
  backlog_store& backlog_;
  holder_table& holders_;
  std::unordered_map<std::uint64_t, fetching> reading_; ///< by token
  holder_rows nobody_; ///< stands for a session that holds nothing
};

} // namespace troupe::shard
