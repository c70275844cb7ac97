#pragma once
// The durable filters of a shard, by name, by number and by topic.

#include "shard/state/filter_set.hpp"
#include "shard/state/filter_state.hpp"
#include "shard/state/hashed_rows.hpp"
#include "shard/state/row_writer.hpp"
#include "shard/state/shard_context.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::shard {

/// Whether the filter is the topic of one `$SYS` event of one client.
bool is_client_event_topic(std::string_view filter) noexcept;

/// Owns the rows of family `filter`. The other parts keep what they know about
/// a filter in its `filter_state`, which does not move while it is in memory.
///
/// Exact filters and those with a `filter_shape` are read from the disk when a
/// command needs them. Shared filters and the others are always in memory.
class filter_table {
public:
  explicit filter_table(shard_context& context)
    : context_(context),
      rows_(context.options.has_disk),
      wildcards_(context.options.wildcard_filters != nullptr
                   ? *context.options.wildcard_filters
                   : own_wildcards_) {}

  /// Null: the filter does not exist, or its row is not in memory.
  filter_state* find(const filter_name& name);
  filter_state* find_group(std::string_view share_name,
                           std::string_view filter);
  bool has_group(std::string_view share_name, std::string_view filter) const;
  /// Null: no filter with this number is in memory.
  filter_state* with_id(std::uint32_t id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : found->second;
  }
  /// Returns a filter that is in memory.
  filter_state& at(std::uint32_t id) const { return *by_id_.at(id); }
  /// Calls `f(filter_state&)` for each group, in an order that differs between
  /// replicas.
  template <class F>
  void for_each_group(F&& f) const {
    for (const auto& [id, row] : groups_)
      f(*row);
  }

  /// Calls `f(share_name, filter, const filter_state*)` for the filters in
  /// memory. A null state means that the disk's row is deleted.
  template <class F>
  void for_each_resident(F&& f) const {
    for (const auto& [key, x] : rows_.rows()) {
      if (!x.row && !x.on_disk && x.written == 0)
        continue;
      const std::string_view name = key;
      const auto end = name.find('\0');
      f(end == name.npos ? std::string_view{} : name.substr(0, end),
        end == name.npos ? name : name.substr(end + 1),
        x.row ? &*x.row : nullptr);
    }
  }

  /// Returns the filters that match `topic`, valid until the next call.
  const std::vector<filter_state*>& match(std::string_view topic);
  /// Whether the last `match` found a filter.
  bool has_matched() const noexcept { return !matched_.empty(); }
  /// Calls `f(filter_state&)` for each group that matches `topic`.
  template <class F>
  void for_each_matching_group(std::string_view topic, F&& f) {
    if (definitions_.empty())
      return;
    matched_ids_.clear();
    definitions_.match(topic, matched_ids_);
    for (const auto id : matched_ids_)
      if (auto& row = at(id); row.shared())
        f(row);
  }
  /// Whether a filter matches, or one on the disk may.
  bool may_match(std::string_view topic);
  /// Likewise for the filters that keep QoS 0 messages.
  bool may_keep_qos0(std::string_view topic);
  /// Whether `is_client_event_topic` holds for any filter.
  bool has_event_filter() const noexcept { return event_filters_ != 0; }

  filter_state& make(const filter_name& name);
  /// Returns the stored part of `x`, to be changed.
  filter_row& change(const filter_state& x);
  void erase(filter_state& row);

  /// Wants the filters that match `topic`.
  void want_matching(std::string_view topic, row_wants& to);
  void want(const filter_name& name, row_wants& to);
  /// Takes this part's rows out of `found`.
  void supply(row_finds& found);
  void load(filter_name&& name, const filter_row& x);
  void take_changes(std::uint64_t index, row_writer& to);
  void evict(std::uint64_t stored);
  std::size_t change_count() const noexcept { return rows_.change_count(); }
  std::size_t resident_count() const noexcept { return rows_.size(); }

private:
  /// Those by topic have the topic, which has no U+0000, others two parts.
  static std::string row_key(const filter_name& name);
  /// Of one that no topic alone tells.
  static std::string row_key(std::string_view share_name,
                             std::string_view filter);
  /// Calls `f(key)` with the `row_key` of each filter with a shape that may
  /// match `topic`.
  template <class F>
  void for_each_candidate(std::string_view topic, F&& f);
  /// Adds a new or loaded filter to the node's sets, and reports it.
  void announce(const filter_name& name);
  /// Takes a row from the disk, unless a newer one is in memory.
  void bring_in(filter_name&& name, const std::optional<filter_row>& row);
  void remember(filter_state& x);
  void forget(const filter_state& x);
  bool may_be_held(std::string_view topic) const {
    const auto* known = context_.options.exact_filters;
    return known == nullptr || known->may_have(topic);
  }

  shard_context& context_;
  hashed_rows<filter_state> rows_; ///< by `row_key`
  std::unordered_map<std::uint32_t, filter_state*> by_id_;
  std::unordered_map<std::uint32_t, filter_state*> groups_; ///< of `by_id_`
  filter_set definitions_; ///< those that are always in memory
  wildcard_set own_wildcards_;
  wildcard_set& wildcards_;
  std::size_t resident_wildcards_ = 0; ///< filters with a shape in `by_id_`
  std::size_t event_filters_ = 0;      ///< on the disk too
  std::uint32_t last_serial_ = 0;
  std::vector<filter_state*> matched_;
  std::vector<std::uint32_t> matched_ids_; ///< scratch
  std::string candidate_;                  ///< scratch
};

} // namespace troupe::shard
