// Compares the sessions' subscriptions with those in the topic shards. A
// wildcard filter has rows in every shard, so point reads would take too long.
// Both families are ordered by Client Identifier, and are merged instead.

#include "base/replayed_features.hpp"
#include "shard/alignment/scan_context.hpp"
#include "shard/devices/hold_mirror.hpp"
#include "shard/sink_names.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace troupe::shard {

namespace {

constexpr std::size_t shard_key_bytes = sizeof(std::uint16_t);

/// A Share Name and a filter.
using filter_view = std::pair<std::string_view, std::string_view>;

/// The names of a shard's filters by their numbers, packed for millions.
class packed_filter_names final : private row_target {
public:
  explicit packed_filter_names(const shard_reader& in) {
    load_family(in.source(), row_family::filter, in.shard(), in.times(), *this);
    std::sort(entries_.begin(), entries_.end(),
              [](const entry& a, const entry& b) { return a.id < b.id; });
  }

  std::optional<filter_view> find(std::uint32_t id) const {
    const auto at =
      std::partition_point(entries_.begin(), entries_.end(),
                           [id](const entry& one) { return one.id < id; });
    if (at == entries_.end() || at->id != id)
      return std::nullopt;
    const auto both = std::string_view{text_}.substr(at->offset, at->size);
    const auto end = both.find('\0');
    return filter_view{both.substr(0, end), both.substr(end + 1)};
  }

  std::size_t bytes() const noexcept {
    return text_.size() + entries_.size() * sizeof(entry);
  }

private:
  struct entry {
    std::uint32_t id = 0;
    std::uint32_t size = 0;
    std::size_t offset = 0; ///< in `text_`
  };

  void load_filter(filter_name&& name, const filter_row& row) override {
    const auto offset = text_.size();
    text_.append(name.share_name).append(1, '\0').append(name.filter);
    entries_.push_back(
      {row.id, static_cast<std::uint32_t>(text_.size() - offset), offset});
  }

  std::string text_;
  std::vector<entry> entries_;
};

/// Reads the subscriptions in one topic shard, client by client.
class holder_scan final : private row_target {
public:
  struct hold {
    filter_view name;
    holder_row row;
  };

  explicit holder_scan(const shard_reader& in)
    : in_(in),
      names_(in),
      rows_(in.source().open(row_family::holder, storage::key_of(in.shard()))) {
    rows_->seek(storage::key_of(in.shard()));
    next();
  }

  std::uint16_t shard() const noexcept { return in_.shard(); }
  std::size_t bytes() const noexcept { return names_.bytes(); }

  bool valid() const noexcept { return !prefix_.empty(); }
  std::string_view client_id() const {
    return std::string_view{prefix_}.substr(
      shard_key_bytes, prefix_.size() - shard_key_bytes - 1);
  }
  const std::vector<hold>& holds() const noexcept { return holds_; }

  void next() {
    holds_.clear();
    prefix_.clear();
    for (; rows_->valid() && rows_->key().starts_with(prefix_); rows_->next()) {
      const auto key = rows_->key();
      in_.decode(row_family::holder, key, rows_->value(), *this);
      if (prefix_.empty())
        prefix_ = key.substr(0, key.size() - sizeof(std::uint32_t));
    }
  }

private:
  void load_holder(const std::string& /*client_id*/, std::uint32_t filter,
                   const holder_row& row) override {
    if (const auto name = names_.find(filter))
      holds_.push_back({*name, row});
  }

  shard_reader in_;
  packed_filter_names names_;
  std::unique_ptr<row_source::cursor> rows_;
  std::string prefix_; ///< the client's `holder_prefix`; empty at the end
  std::vector<hold> holds_;
};

/// Calls `f(client_id, record)` for the sessions of all shards, in the order of
/// their Client Identifiers.
template <class F>
void merge_sessions(const scan_context& context, F&& f) {
  std::vector<std::unique_ptr<row_source::cursor>> heap;
  for (std::uint16_t shard = 0; shard < context.options.shards; ++shard) {
    auto rows = context.rows.open(row_family::session, storage::key_of(shard));
    rows->seek(storage::key_of(shard));
    if (rows->valid())
      heap.push_back(std::move(rows));
  }
  const auto is_later = [](const auto& a, const auto& b) {
    return a->key().substr(shard_key_bytes) > b->key().substr(shard_key_bytes);
  };
  std::make_heap(heap.begin(), heap.end(), is_later);
  while (!heap.empty()) {
    std::pop_heap(heap.begin(), heap.end(), is_later);
    auto& first = *heap.back();
    last_row found;
    context.reader(storage::get<std::uint16_t>(first.key()))
      .decode(row_family::session, first.key(), first.value(), found);
    f(first.key().substr(shard_key_bytes), *found.session->record);
    first.next();
    if (first.valid())
      std::push_heap(heap.begin(), heap.end(), is_later);
    else
      heap.pop_back();
  }
}

bool is_same_grant(const holder_row& stored,
                   const subscription_record& subscription) noexcept {
  return stored.options == subscription.options
         && stored.identifier == subscription.identifier;
}

class subscription_comparison {
public:
  explicit subscription_comparison(scan_context& context)
    : context_(context),
      version_(
        *std::max_element(context.versions.begin(), context.versions.end())) {}

  /// Rules and dead-letter queues are few, so point reads suffice.
  void compare_sinks() {
    const auto& holds_of = context_.options.readers.holds_of;
    if (!holds_of)
      return;
    for (const auto& record : context_.records)
      for (const auto& hold : holds_of(record.first, record.second))
        require_sink(hold.client_id, hold.subscription);
  }

  void compare_sessions() {
    const auto& options = context_.options;
    for (std::uint16_t shard = 0; shard < options.shards;) {
      std::vector<std::unique_ptr<holder_scan>> group;
      std::size_t bytes = 0;
      do {
        group.push_back(std::make_unique<holder_scan>(context_.reader(shard)));
        bytes += group.back()->bytes();
      } while (++shard < options.shards && bytes < options.filter_bytes_max);
      merge(group);
    }
  }

private:
  /// A subscription of the session that is being compared.
  struct wanted_hold {
    filter_view name;
    const subscription_record* subscription = nullptr;
    std::optional<std::uint16_t> only_shard{}; ///< none: it is in all shards
    std::optional<std::uint16_t> answering_shard{};
    bool is_held = false; ///< in the shard that is being compared
  };

  /// Without its feature, an UNSUBSCRIBE would not remove the copy.
  std::optional<std::uint16_t> copy_shard_of(std::string_view filter) const {
    const auto answering = answering_shard_of(filter, context_.options.shards);
    if (answering && version_ < mirroring_feature_of(filter).since)
      return std::nullopt;
    return answering;
  }

  void require_sink(const std::string& holder,
                    const subscription_record& subscription) {
    struct found_holder final : row_target {
      holder_row stored;
      void load_holder(const std::string& /*client_id*/,
                       std::uint32_t /*filter*/,
                       const holder_row& row) override {
        stored = row;
      }
    };
    sink_filters_.emplace(holder, subscription.filter);
    const filter_name name{subscription.share_name, subscription.filter};
    const auto require = [&](std::uint16_t shard) {
      const auto in = context_.reader(shard);
      last_row filter;
      found_holder found;
      if (!in.get(row_family::filter, filter_key(shard, name), filter)
          || !in.get(row_family::holder,
                     holder_key(shard, holder, filter.filter->id), found)
          || !is_same_grant(found.stored, subscription))
        add(mismatch::derived_subscription, shard, holder, subscription);
    };
    for_each_shard_of(name.filter, context_.options.shards,
                      context_.options.topic_keys, require);
    if (const auto answering = copy_shard_of(name.filter))
      require(*answering);
  }

  void merge(const std::vector<std::unique_ptr<holder_scan>>& group) {
    merge_sessions(
      context_, [&](std::string_view client_id, const session_record& record) {
        list_wanted(record);
        for (const auto& holders : group) {
          while (holders->valid() && holders->client_id() < client_id)
            pass_without_session(*holders);
          compare(client_id, *holders);
        }
      });
    for (const auto& holders : group)
      while (holders->valid())
        pass_without_session(*holders);
  }

  void list_wanted(const session_record& record) {
    wanted_.clear();
    for (const auto& subscription : record.subscriptions) {
      if (!subscription.held())
        continue;
      wanted_hold wanted{{subscription.share_name, subscription.filter},
                         &subscription};
      wanted.only_shard =
        only_shard_of(subscription.filter, context_.options.shards,
                      context_.options.topic_keys);
      wanted.answering_shard = copy_shard_of(subscription.filter);
      wanted_.push_back(wanted);
    }
    std::sort(wanted_.begin(), wanted_.end(),
              [](const auto& a, const auto& b) { return a.name < b.name; });
  }

  /// Compares `wanted_` with one shard, and passes the client there.
  void compare(std::string_view client_id, holder_scan& holders) {
    const auto shard = holders.shard();
    if (holders.valid() && holders.client_id() == client_id) {
      for (const auto& hold : holders.holds()) {
        const auto at = std::partition_point(
          wanted_.begin(), wanted_.end(),
          [&hold](const wanted_hold& one) { return one.name < hold.name; });
        if (at != wanted_.end() && at->name == hold.name)
          at->is_held = is_same_grant(hold.row, *at->subscription);
        else
          remove(shard, client_id, hold.name, true);
      }
      holders.next();
    }
    for (auto& wanted : wanted_) {
      if (std::exchange(wanted.is_held, false))
        continue;
      if (wanted.only_shard.value_or(shard) == shard)
        add(mismatch::missing_subscription, shard, client_id,
            *wanted.subscription);
      else if (wanted.answering_shard == shard)
        add(mismatch::derived_subscription, shard, client_id,
            *wanted.subscription);
    }
  }

  void pass_without_session(holder_scan& holders) {
    const std::string holder{holders.client_id()};
    if (holder != declared_holder) // No other shard knows of a declared group.
      for (const auto& hold : holders.holds())
        if (!sink_filters_.contains({holder, std::string{hold.name.second}}))
          remove(holders.shard(), holder, hold.name, false);
    holders.next();
  }

  void add(mismatch kind, std::uint16_t shard, std::string_view holder,
           const subscription_record& subscription) {
    hold_command repair{std::string{holder}, subscription, true, {}, 0};
    context_.report.add(kind, shown_holder(repair.client_id));
    context_.repairs.apply(shard, std::move(repair));
  }

  /// Messages would pile up forever for a subscription that does not exist.
  void remove(std::uint16_t shard, std::string_view holder,
              const filter_view& name, bool has_session) {
    hold_command repair;
    repair.client_id = holder;
    repair.subscription.share_name = name.first;
    repair.subscription.filter = name.second;
    repair.holds = false;
    const bool is_sink = is_sink_holder(holder);
    if (!has_session && !is_sink
        && context_.versions[shard] >= base::features::receipts.since)
      repair.cause = hold_command::removal::session_ended;
    const bool is_copy =
      answering_shard_of(name.second, context_.options.shards) == shard;
    context_.report.add(is_sink || is_copy ? mismatch::derived_subscription
                                           : mismatch::orphaned_subscription,
                        shown_holder(repair.client_id));
    context_.repairs.apply(shard, std::move(repair));
  }

  scan_context& context_;
  base::cluster_version version_; ///< the highest of any shard
  std::set<std::pair<std::string, std::string>> sink_filters_; ///< by holder
  std::vector<wanted_hold> wanted_;                            ///< by name
};

} // namespace

void scan_subscriptions(scan_context& context) {
  subscription_comparison comparison{context};
  comparison.compare_sinks();
  comparison.compare_sessions();
}

} // namespace troupe::shard
