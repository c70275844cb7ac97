#pragma once
// The retained messages of a shard.

#include "shard/state/resident_table.hpp"
#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"
#include "shard/state/tenant_ledger.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace troupe::shard {

class retained_searches;

/// Owns the rows of family `retained`, their timers, their count and their
/// index.
class retained_store {
public:
  explicit retained_store(shard_context& context);
  ~retained_store();

  /// Replaces or removes the retained message of the topic.
  void retain(const message_ptr& message, std::uint64_t sequence,
              time_point now);
  /// Handles the expiry timer of a `retained_key`.
  void expire(const std::string& key, time_point now);
  void on(remove_retained_command& x, time_point now);
  /// Answers at once for one topic, and otherwise begins a search.
  void on(retained_read& x, time_point now);
  void answer(retained_finds&& found, time_point now);
  bool is_searching() const noexcept;
  /// Whether the topic has a retained message that is in memory.
  bool has_resident(std::string_view topic) const;
  /// The `publisher` of that message, or 0.
  std::uint64_t resident_publisher(std::string_view topic) const;

  void want(std::string_view topic, row_wants& to);
  void want(const retained_read& x, row_wants& to) const;
  /// Takes this part's rows out of `found`.
  void supply(row_finds& found);
  void take_changes(std::uint64_t index, row_writer& to);
  void evict(std::uint64_t stored);
  /// See `session_store::forget_rows`.
  void forget_rows() {
    rows_ = resident_table<retained_row>{true};
    read_rows_.clear();
  }
  std::size_t change_count() const noexcept { return rows_.change_count(); }
  std::size_t resident_count() const noexcept { return rows_.size(); }

private:
  void remove(const std::string& key);
  void note_topic(const std::string& key, bool exists);
  void take_index_changes(row_writer& to);

  shard_context& context_;
  tenant_ledger tenants_{context_};
  resident_table<retained_row> rows_;
  std::unique_ptr<retained_searches> searches_;
  /// The disk's rows for the reads of the entry that is applied next.
  std::multimap<std::string, std::optional<retained_row>> read_rows_;
  // The topics that have got or lost their message since the last flush:
  std::set<std::string> added_;
  std::set<std::string> removed_;
};

} // namespace troupe::shard
