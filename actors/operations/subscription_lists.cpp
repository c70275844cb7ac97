#include "actors/operations/subscription_lists.hpp"

#include "actors/clients/session/session.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/operations/operations.hpp"
#include "actors/operations/session_walk.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/shard_queries.hpp"
#include "base/first_rows.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

namespace troupe::actors {

namespace {

/// So many offline sessions and subscriptions are read only to count them.
/// Beyond that, counts are estimates.
constexpr std::uint64_t counted_rows_max = 5'000;

std::string_view first_column(std::string_view key) {
  return key.substr(0, key.find('\0'));
}

/// A text after which `client_id` is the next one. UTF-8 has no byte 0xFF.
std::string id_before(std::string_view client_id) {
  std::string before{client_id};
  if (!before.empty()) {
    --before.back();
    before.push_back('\xFF');
  }
  return before;
}

/// The ratio of all offline sessions to those that were read.
base::result<double> offline_scale(node& of, std::uint64_t read) {
  const auto all = operations{of}.count_offline();
  if (!all)
    return all.error();
  return std::max(1.0,
                  static_cast<double>(*all)
                    / static_cast<double>(std::max<std::uint64_t>(read, 1)));
}

std::uint64_t scaled(std::uint64_t count, double scale) {
  return static_cast<std::uint64_t>(
    std::llround(static_cast<double>(count) * scale));
}

// ---- subscriptions ---------------------------------------------------------

class subscription_collector {
public:
  explicit subscription_collector(const subscription_search& search)
    : search_(search),
      first_client_(first_column(search.after)),
      counts_(search.after.empty()),
      found_(search.after, search.limit) {}

  /// @returns how many subscriptions it has looked at.
  std::size_t add(const session& client) {
    const bool is_durable = client.expiry_interval() != 0;
    if (search_.durable && *search_.durable != is_durable)
      return 0;
    if (!may_be_shown(client.client_id())
        && (!counts_ || search_.selection.takes_all())) {
      count_ += client.subscription_count();
      return 0;
    }
    for (const auto& one : client.describe_subscriptions())
      add(client.client_id(), one, true, is_durable);
    return client.subscription_count();
  }

  void add(const offline_session& stored) {
    for (const auto& one : stored.subscriptions)
      add(stored.client_id, info_of(one), false, true);
  }

  base::result<void> add_offline(node& of) {
    constexpr std::size_t counting_steps_max = 8;
    const auto connected = count_;
    std::uint64_t sessions = 0;
    std::size_t counting_steps = 0;
    const auto is_complete = walk_offline(
      of.shared(),
      {id_before(first_client_),
       search_.limit + 1,
       {.tenant = search_.tenant},
       search_.selection},
      [&](const session_page& page, sessions_query& query) {
        for (const auto& stored : page.rows)
          add(stored);
        sessions += page.rows.size();
        query.limit = page_limits::rows;
        return may_be_shown(page.next)
               || (counts_ && ++counting_steps <= counting_steps_max
                   && sessions + count_ - connected < counted_rows_max);
      });
    if (!is_complete)
      return is_complete.error();
    is_estimate_ = counts_ && !*is_complete;
    // Nothing is known about the matches of a filter in the unread sessions.
    if (!is_estimate_ || !search_.selection.takes_all()
        || !search_.tenant.empty())
      return {};
    const auto scale = offline_scale(of, sessions);
    if (!scale)
      return scale.error();
    count_ = connected + scaled(count_ - connected, *scale);
    return {};
  }

  sorted_rows<listed_subscription> finish() {
    sorted_rows<listed_subscription> list{.has_more = !found_.cut().empty(),
                                          .is_estimate = is_estimate_};
    if (counts_)
      list.count = count_;
    list.rows.reserve(found_.rows().size());
    for (auto& entry : found_.rows())
      list.rows.push_back(std::move(entry.second));
    return list;
  }

private:
  bool may_be_shown(std::string_view client_id) const {
    return client_id >= first_client_
           && (found_.cut().empty() || client_id < found_.cut());
  }

  void add(const std::string& client_id, const subscription_info& one,
           bool is_connected, bool is_durable) {
    if (!search_.selection.takes(one.share_name, one.filter,
                                 one.options.maximum_qos))
      return;
    ++count_;
    if (!may_be_shown(client_id))
      return;
    auto filter = whole_filter(one.share_name, one.filter);
    if (auto* row = found_.at(list_key(client_id, filter)))
      *row = {client_id,      std::move(filter), one.options,
              one.identifier, is_connected,      is_durable};
  }

  const subscription_search& search_;
  std::string_view first_client_;
  bool counts_;
  base::first_rows<listed_subscription> found_;
  std::uint64_t count_ = 0;
  bool is_estimate_ = false;
};

// ---- filters ---------------------------------------------------------------

/// The filters of the first offline sessions.
struct filter_sample {
  struct counts {
    std::uint64_t held = 0; ///< see `subscription_record::held`
    std::uint64_t unheld = 0;
  };
  std::map<std::string, counts> filters;
  bool is_complete = false;
  double scale = 1;

  static base::result<filter_sample> take(node& of) {
    filter_sample sample;
    std::uint64_t sessions = 0;
    std::uint64_t rows = 0;
    const auto add = [&](const session_page& page, sessions_query& query) {
      for (const auto& stored : page.rows) {
        rows += 1 + stored.subscriptions.size();
        for (const auto& one : stored.subscriptions) {
          auto& sum =
            sample.filters[whole_filter(share_name_of(one), one.filter)];
          ++(one.held() && !one.exclusive ? sum.held : sum.unheld);
        }
      }
      sessions += page.rows.size();
      if (rows >= counted_rows_max)
        query.limit = 1; // Each further shard is asked once.
      return rows < counted_rows_max;
    };
    const auto is_complete = walk_offline(of.shared(), {}, add);
    if (!is_complete)
      return is_complete.error();
    sample.is_complete = *is_complete;
    const auto scale = sample.is_complete ? base::result<double>{1.0}
                                          : offline_scale(of, sessions);
    if (!scale)
      return scale.error();
    sample.scale = *scale;
    return sample;
  }

  /// A filter with one subscriber in the sample stands for many such filters.
  std::uint64_t estimated_filters() const {
    const auto single = static_cast<std::uint64_t>(
      std::ranges::count_if(filters, [](const auto& entry) {
        return entry.second.held + entry.second.unheld == 1;
      }));
    return filters.size() - single + scaled(single, scale);
  }
  /// Whether devices have filters of their own that the shards do not index.
  bool lacks_index() const {
    constexpr std::ptrdiff_t exceptions_max = 16;
    return std::ranges::count_if(filters,
                                 [](const auto& entry) {
                                   return entry.second.held == 0
                                          && entry.second.unheld == 1;
                                 })
           > exceptions_max;
  }
};

class filter_collector {
public:
  filter_collector(const subscription_search& search, std::string_view label)
    : search_(search),
      label_(label),
      // Short lists are kept whole, which counts them exactly.
      found_(search.after, std::max(search.limit, page_limits::rows)) {}

  std::size_t add(const session& client) {
    for (const auto& one : client.describe_subscriptions())
      if (auto* row = row_of(one)) {
        ++row->connected;
        const bool is_held =
          one.options.keeps_qos0
          || one.options.maximum_qos != protocol::qos::at_most_once;
        row->holding += is_held && client.expiry_interval() != 0 ? 1U : 0U;
      }
    return client.subscription_count();
  }

  /// Reads all offline sessions. The shards send only what the page may show.
  base::result<void> scan_offline(node& of) {
    sessions_query first{.filter = {.tenant = search_.tenant},
                         .subscriptions = search_.selection};
    first.subscriptions.after = first_column(search_.after);
    const auto read =
      walk_offline(of.shared(), std::move(first),
                   [this](const session_page& page, sessions_query& query) {
                     for (const auto& stored : page.rows)
                       for (const auto& one : stored.subscriptions)
                         if (auto* row = row_of(info_of(one)))
                           ++row->offline;
                     query.subscriptions.before = first_column(found_.cut());
                     return true;
                   });
    if (!read)
      return read.error();
    return {};
  }

  void add_complete(const filter_sample& sample) {
    for (const auto& [filter, sum] : sample.filters)
      if (auto* row = found_.at(list_key(filter, label_)))
        row->offline = sum.held + sum.unheld;
  }

  /// Takes the held filters from the shards, and the others from the sample.
  base::result<void> estimate_offline(node& of, const filter_sample& sample) {
    const shard_queries queries{of.shared(), {freshness::current_or_isolated}};
    for (std::size_t index = 0; index < of.shared().shard_count(); ++index) {
      filters_query query{std::string{first_column(search_.after)}};
      do {
        auto page = queries.ask(static_cast<std::uint16_t>(index), query);
        if (!page)
          return page.error();
        // Each shard of a wildcard filter knows all its holders.
        for (const auto& held : page->rows)
          if (auto* row = found_.at(list_key(held.filter, label_)))
            row->offline =
              std::max(row->offline,
                       held.holders - std::min(held.holders, row->holding));
        query.after = std::move(page->next);
      } while (!query.after.empty()
               && found_.wants(list_key(query.after, label_)));
    }
    for (const auto& [filter, sum] : sample.filters)
      if (sum.unheld != 0)
        if (auto* row = found_.at(list_key(filter, label_)))
          row->offline +=
            sum.unheld == 1 ? 1 : scaled(sum.unheld, sample.scale);
    is_estimate_ = true;
    return {};
  }

  /// @param expected  an estimate of the length of the whole list.
  sorted_rows<listed_filter> finish(std::uint64_t expected) {
    const bool is_cut = !found_.cut().empty();
    const std::uint64_t kept = found_.rows().size();
    sorted_rows<listed_filter> list{.has_more = is_cut || kept > search_.limit};
    if (search_.after.empty()) {
      list.count = is_cut ? std::max(expected, kept + 1) : kept;
      list.is_estimate = is_cut || is_estimate_;
    }
    for (auto& [key, row] : found_.rows()) {
      if (list.rows.size() == search_.limit)
        break;
      row.filter = key.substr(0, key.size() - label_.size() - 1);
      row.is_estimate = is_estimate_;
      list.rows.push_back(std::move(row));
    }
    return list;
  }

private:
  /// Null unless the page shows the subscription's filter.
  listed_filter* row_of(const subscription_info& one) {
    if (!search_.selection.takes(one.share_name, one.filter,
                                 one.options.maximum_qos))
      return nullptr;
    if (one.share_name.empty())
      key_ = one.filter;
    else
      key_ = whole_filter(one.share_name, one.filter);
    return found_.at(key_.append(1, '\0').append(label_));
  }

  const subscription_search& search_;
  std::string_view label_;
  base::first_rows<listed_filter> found_;
  std::string key_; ///< scratch
  bool is_estimate_ = false;
};

} // namespace

std::string list_key(std::string_view first, std::string_view second) {
  return std::string{first}.append(1, '\0').append(second);
}

base::result<sorted_rows<listed_subscription>>
find_subscriptions(node& of, const subscription_search& search) {
  subscription_collector page{search};
  const bool with_offline =
    search.with_offline && search.durable.value_or(true);
  if (search.client_id.empty()) {
    walk_connected(of.shared(), search.tenant,
                   [&](const session& client) { return page.add(client); });
    if (with_offline)
      if (const auto read = page.add_offline(of); !read)
        return read.error();
  } else if (!with_client(of, search.client_id, search.tenant,
                          [&](connection&, session& own) { page.add(own); })
             && with_offline) {
    const auto stored = operations{of, search.tenant}.offline(search.client_id);
    if (!stored)
      return stored.error();
    if (*stored)
      page.add(**stored);
  }
  return page.finish();
}

base::result<sorted_rows<listed_filter>>
find_filters(node& of, const subscription_search& search,
             std::string_view label, bool may_estimate) {
  filter_collector page{search, label};
  walk_connected(of.shared(), search.tenant,
                 [&](const session& client) { return page.add(client); });
  const bool takes_all = search.selection.takes_all() && search.tenant.empty();
  const std::uint64_t connected = takes_all ? of.shared().index.size() : 0;
  if (!search.with_offline)
    return page.finish(connected);
  const auto sample = takes_all ? filter_sample::take(of)
                                : base::result<filter_sample>{filter_sample{}};
  if (!sample)
    return sample.error();
  base::result<void> read;
  if (sample->is_complete)
    page.add_complete(*sample);
  else if (takes_all && may_estimate && !sample->lacks_index())
    read = page.estimate_offline(of, *sample);
  else
    read = page.scan_offline(of);
  if (!read)
    return read.error();
  return page.finish(connected + sample->estimated_filters());
}

} // namespace troupe::actors
