#pragma once
// Commands for other shards, until these have applied them.

#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"

#include <map>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace troupe::shard {

/// Owns the rows of family `outbox`, and `applied_row::forwarded`.
class shard_outbox {
public:
  explicit shard_outbox(shard_context& context) : context_(context) {}

  /// Numbers the command, keeps it, and has it sent to shard `to`.
  void forward(std::uint16_t to, command&& what);
  void on(forwarded_command& x, time_point now);

  /// Whether the other shards have confirmed all commands up to `up_to`.
  bool has_forwarded(const std::vector<cursor>& up_to) const;
  /// Whether a `hold_command` of that session may be unconfirmed.
  bool has_holds_of(std::string_view client_id) const;
  /// Whether a `fence_command` for that connection is unconfirmed.
  bool has_fences_of(client_ref who) const {
    return fences_.contains({who.life, connection_number(who)});
  }
  /// Calls `f(to, forward_command)` for each unconfirmed command.
  template <class F>
  void for_each(F&& f) const {
    for (const auto& [key, x] : rows_)
      f(key.first, x);
  }

  /// Call after `applied` is loaded.
  void load_applied() { written_ = context_.applied.forwarded; }
  void load(std::uint16_t to, forward_command&& x);
  void take_changes(row_writer& to);
  std::size_t change_count() const noexcept { return changed_.size(); }

private:
  using row_id = std::pair<std::uint16_t, std::uint64_t>; ///< shard, sequence

  void count_row(const forward_command& x, int by);

  shard_context& context_;
  std::map<row_id, forward_command> rows_;
  /// The number of `hold_command`s in `rows_`, by the hash of their client.
  std::unordered_map<std::uint64_t, int> holds_;
  /// The number of `fence_command`s in `rows_`, by their connection.
  std::map<std::pair<node_life, std::uint64_t>, int> fences_;
  std::set<row_id> changed_;
  /// The last sequences at the last `take_changes`. A later command that is
  /// confirmed before the next call never gets a row.
  std::vector<cursor> written_;
};

} // namespace troupe::shard
