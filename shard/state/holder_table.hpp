#pragma once
// Which sessions hold which filters, and how far they have read.

#include "shard/groups/group_delivery.hpp"

#include <optional>
#include <string>

namespace troupe::shard {

/// Null: the session does not hold the filter with this number.
holder_rows::one* find_holder(holder_rows& in, std::uint32_t filter);

/// Owns the rows of family `holder`. It makes a filter for its first holder,
/// and removes the filter with the last one.
class holder_table {
public:
  holder_table(shard_context& context, filter_table& filters,
               backlog_store& backlog, group_delivery& groups)
    : context_(context),
      filters_(filters),
      backlog_(backlog),
      groups_(groups),
      rows_(context.options.has_disk) {}

  void on(hold_command& x, time_point now);
  void on(advance_command& x, time_point now);
  void on(give_up_command& x, time_point now);
  /// Without a disk: names the holders that have lost messages to newer ones.
  /// That visits all holders, so it happens at most once a second.
  void report_overflow(time_point now);

  /// Null: the session holds nothing, or its rows are not in memory.
  holder_rows* find(const std::string& client_id);
  /// Calls `f(client_id, holder_rows)` for the sessions that are in memory.
  template <class F>
  void for_each_resident(F&& f) const {
    for (const auto& [client_id, entry] : rows_.rows())
      if (entry.row)
        f(client_id, *entry.row);
  }
  /// Keeps the session's rows in memory until `unpin`.
  void pin(const std::string& client_id) { rows_.pin(client_id); }
  void unpin(const std::string& client_id) { rows_.unpin(client_id); }

  void want(const std::string& client_id, row_wants& to);
  /// Takes this part's rows out of `found`.
  void supply(row_finds& found);
  void take_changes(std::uint64_t index, row_writer& to);
  void evict(std::uint64_t stored);
  std::size_t change_count() const noexcept { return rows_.change_count(); }
  std::size_t resident_count() const noexcept { return rows_.size(); }

private:
  /// Call before `remove_holder`.
  void report_loss(const hold_command& x, const filter_state& row);
  void remove_holder(const std::string& client_id, filter_state& row);
  /// The holder is done with messages up to `after`, not `before` alone.
  static void count_cursor(filter_state& row, holder_rows::one& of,
                           std::uint64_t before, std::uint64_t after);
  void uncount_cursor(const holder_rows& of, const holder_rows::one& one);

  shard_context& context_;
  filter_table& filters_;
  backlog_store& backlog_;
  group_delivery& groups_;
  hashed_rows<holder_rows> rows_;
  std::optional<time_point> overflow_reported_at_;
};

} // namespace troupe::shard
