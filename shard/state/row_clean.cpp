// Stored messages that can go, and for whom the others are kept.

#include "shard/state/discard_scan.hpp"
#include "shard/state/expiry_scan.hpp"
#include "shard/state/paged_filters.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/state/tenant_backlog.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <unordered_map>

namespace troupe::shard {

namespace {

void take(std::uint32_t filter, std::uint64_t last, const page_row& page,
          clean_finds& into) {
  into.pages.push_back({filter, last});
  into.count += page.entries.size();
  into.bytes += bytes_of(page);
}

/// Pages of one filter that end at `up_to` or before.
void clean(const shard_reader& in, std::uint32_t filter, std::uint64_t up_to,
           clean_finds& into) {
  const auto prefix = storage::key_of(in.shard(), filter);
  in.scan(row_family::backlog, prefix, prefix,
          [&](std::string_view key, std::string_view value) {
            const auto last = storage::get<std::uint64_t>(key, prefix.size());
            if (last > up_to)
              return false;
            last_row row;
            in.decode(row_family::backlog, key, value, row);
            take(filter, last, row.page, into);
            return true;
          });
}

/// More than the time between the first and the last message of a page: what is
/// older by so much than a page that is kept is in none.
constexpr std::chrono::hours page_span{1};

/// Looks for everything that nobody is behind. Cursors only grow, and new
/// holders begin behind all there is, so what is found stays right.
class sweep {
public:
  sweep(const shard_reader& in, const clean_wants& what, clean_finds& into,
        bool may_summarize)
    : in_(in),
      what_(what),
      into_(into),
      filters_(in, what, may_summarize) {}

  /// @returns false if the result is void, because a summary would lose
  /// messages.
  bool run() {
    const auto prefix = storage::key_of(in_.shard());
    into_.tenant_bytes = what_.tenants;
    // A message is written with its pages. In this order, the pages of each
    // message that is seen are seen too, unless they were deleted.
    const auto messages = in_.source().open(row_family::message, prefix);
    const auto pages = in_.source().open(row_family::backlog, prefix);
    // Opened before the cursors are read: what has come since is not seen.
    filters_.read(*pages, into_);
    for (messages->seek(prefix); messages->valid(); messages->next())
      look_at_message(messages->key(), messages->value());
    for (pages->seek(prefix); pages->valid();)
      look_at_filter(*pages);
    count_expired();
    tell_pins();
    std::erase_if(into_.tenant_bytes,
                  [](const auto& entry) { return entry.second == 0; });
    std::erase_if(into_.excesses,
                  [](const auto& x) { return x.name.filter.empty(); });
    name_losses();
    into_.swept = true;
    return std::ranges::none_of(
      given_up_, [this](const auto& x) { return of(x.first).is_summary; });
  }

private:
  using cursor = row_source::cursor;
  using pin = clean_finds::pin;
  struct kept_page {
    std::uint64_t last;
    page_row page;
    std::size_t bytes;
    bool common;
  };

  void name_losses() {
    std::vector<discard> losses;
    for (const auto& [id, lost] : given_up_) {
      const auto& filter = of(id);
      if (filter.name.shared())
        lost.add_losses({}, filter.name, 0, losses);
      else if (filter.row)
        for (const auto& [done, client_id] : filter.named)
          if (losses.size() < paged_filter::named_max)
            lost.add_losses(client_id, filter.name, done, losses);
    }
    into_.discards.append_range(std::move(losses));
  }

  void count_expired() {
    expiry_.finish();
    for (const auto& [id, sequences] : into_.expired) {
      for (const auto sequence : sequences)
        into_.too_old += of(id).owed(sequence);
      auto& lost = given_up_[id].too_old;
      lost.insert(lost.end(), sequences.begin(), sequences.end());
      std::sort(lost.begin(), lost.end());
    }
  }

  const paged_filter& of(std::uint32_t filter) const {
    return filters_.of(filter);
  }
  pin& pin_of(std::uint32_t filter) { return pins_[filter]; }

  /// Whether the newest message of a page was received before `x`. One that is
  /// gone already was. Finished messages are ignored, as they go at any age.
  bool is_older(const page_row& page, const paged_filter& filter,
                time_point x) const {
    const auto last = std::find_if(
      page.entries.rbegin(), page.entries.rend(),
      [&](const auto& entry) { return !filter.is_finished(entry.sequence); });
    auto newest = last->message;
    if (!newest) {
      last_row row;
      in_.get(row_family::message, message_key(in_.shard(), last->sequence),
              row);
      newest = row.message.message;
    }
    return !newest || newest->received_at() < x;
  }

  /// The pages of one filter, at which `pages` stands; it stands behind them
  /// then.
  void look_at_filter(cursor& pages) {
    // Enough to tell who keeps how much, unless all of it must be known.
    const auto most_looked_at =
      what_.most_bytes != 0 ? ~std::size_t{0} : std::size_t{256};
    const auto id = storage::get<std::uint32_t>(pages.key(), 2);
    const auto prefix = storage::key_of(in_.shard(), id);
    const auto& filter = of(id);
    pin sum;
    std::deque<kept_page> kept;
    clean_finds::excess excess;
    const auto give_up = [&](bool is_old) {
      auto& x = kept.front();
      std::size_t owed = 0;
      auto& lost = is_old ? given_up_[id].too_old : given_up_[id].too_many;
      for (const auto& y : x.page.entries) {
        owed += filter.owed(y.sequence);
        if (!filter.is_finished(y.sequence))
          lost.push_back(y.sequence);
      }
      if (what_.in_cluster) {
        excess.up_to = x.last;
        (is_old ? excess.too_old : excess.too_many) += owed;
      } else {
        take(id, x.last, x.page, into_);
        (is_old ? into_.too_old : into_.too_many) += owed;
      }
      sum.messages -= x.page.entries.size();
      sum.bytes -= x.bytes;
      sum.common_bytes -= x.common ? x.bytes : 0;
      kept.pop_front();
    };
    std::size_t looked_at = 0;
    std::uint64_t unread = 0; // bytes
    std::uint64_t unread_from = 0;
    for (; pages.valid() && pages.key().starts_with(prefix); pages.next()) {
      last_row row;
      in_.decode(row_family::backlog, pages.key(), pages.value(), row);
      if (looked_at == most_looked_at && !filter.is_finished(row.page)) {
        const auto read_bytes = sum.bytes;
        estimate_rest(std::string{pages.key()}, prefix, filter, sum);
        unread = sum.bytes - read_bytes;
        unread_from = row.page.entries.back().sequence;
        expiry_.prune_rest(id, row.page.entries.front().sequence, pages);
        pages.seek(storage::end_of_prefix(prefix));
        break;
      }
      const auto last = expiry_.prune(id, row.page);
      if (filter.is_finished(row.page)) {
        take(id, last, row.page, into_);
        continue;
      }
      ++looked_at;
      const bool old =
        what_.oldest && is_older(row.page, filter, *what_.oldest);
      const auto bytes = bytes_of(row.page);
      const bool common = last > filter.furthest;
      sum.messages += row.page.entries.size();
      sum.bytes += bytes;
      sum.common_bytes += common ? bytes : 0;
      tenants_.add_page(row.page);
      kept.push_back({last, std::move(row.page), bytes, common});
      if (old) {
        give_up(true);
        --looked_at;
      } else if (what_.most_bytes == 0) {
        kept.clear();
      }
      while (what_.most_bytes != 0 && sum.bytes > what_.most_bytes
             && kept.size() > 1)
        give_up(false);
    }
    if (excess.up_to != 0) {
      excess.filter = id;
      excess.name = filter.name;
      into_.excesses.push_back(std::move(excess));
    }
    into_.kept_bytes += sum.bytes;
    tenants_.end_filter(id, sum.bytes - unread, unread, unread_from);
    if (sum.messages != 0)
      add_to_pin(id, sum);
  }
  void add_to_pin(std::uint32_t filter, const pin& part) {
    auto& sum = pin_of(filter);
    sum.messages += part.messages;
    sum.bytes += part.bytes;
    sum.common_bytes += part.common_bytes;
  }

  /// What is in the pages from key `from` on: as the database guesses, from
  /// what it says of those before them.
  void estimate_rest(const std::string& from, const std::string& prefix,
                     const paged_filter& filter, pin& sum) const {
    const auto bytes = [&](const std::string& begin, const std::string& end) {
      return static_cast<double>(
        in_.source().estimated_bytes(row_family::backlog, begin, end));
    };
    const auto id = storage::get<std::uint32_t>(prefix, 2);
    const auto end = storage::end_of_prefix(prefix);
    const auto seen = bytes(page_key(in_.shard(), id, filter.done + 1), from);
    if (seen == 0)
      return;
    const auto rest = bytes(from, end) / seen;
    const auto common =
      bytes(std::max(from, page_key(in_.shard(), id, filter.furthest + 1)), end)
      / seen;
    const auto add = [](std::uint64_t& to, std::uint64_t of, double part) {
      to += static_cast<std::uint64_t>(static_cast<double>(of) * part);
    };
    add(sum.common_bytes, sum.bytes, common);
    add(sum.bytes, sum.bytes, rest);
    add(sum.messages, sum.messages, rest);
  }

  /// One that several filters share.
  void look_at_message(std::string_view key, std::string_view value) {
    last_row row;
    in_.decode(row_family::message, key, value, row);
    const auto sequence = storage::get<std::uint64_t>(key, 2);
    if (expiry_.take_message(sequence, row.message))
      return;
    const auto& message = *row.message.message;
    const bool old = what_.oldest && !what_.in_cluster
                     && message.received_at() < *what_.oldest - page_span;
    const auto size = bytes_of(message);
    bool kept = false;
    for (const auto id : row.message.filters) {
      const auto& filter = of(id);
      if (old || sequence <= filter.done
          || (what_.follows_groups && filter.is_finished(sequence)))
        continue;
      kept = true;
      auto& sum = pin_of(id);
      sum.bytes += size;
      sum.common_bytes += sequence > filter.furthest ? size : 0;
    }
    if (kept) {
      into_.kept_bytes += size;
      tenants_.add_message(message);
    } else {
      into_.messages.push_back(sequence);
    }
  }

  void tell_pins() {
    const std::size_t most = what_.owners_in == 0 ? 10 : 1'000;
    auto& all = into_.pins;
    for (auto& [id, x] : pins_) {
      const auto& filter = of(id);
      x.filter = id;
      x.client_id = filter.client_id;
      x.alone = filter.count == 1;
      if (filter.group)
        x.members = filter.members;
      if (filter.name.shared())
        x.group = "$share/" + filter.name.share_name + '/' + filter.name.filter;
      all.push_back(std::move(x));
    }
    const auto end =
      all.begin() + static_cast<std::ptrdiff_t>(std::min(most, all.size()));
    std::partial_sort(
      all.begin(), end, all.end(),
      [](const auto& a, const auto& b) { return a.bytes > b.bytes; });
    all.erase(end, all.end());
    if (what_.owners_in == 0)
      return;
    for (auto& x : all)
      x.user = user_of(x.client_id);
  }

  std::string user_of(const std::string& client_id) const {
    if (client_id.empty())
      return {};
    const shard_reader its{in_.source(), shard_of(client_id, what_.owners_in),
                           in_.times()};
    last_row row;
    its.get(row_family::session, session_key(its.shard(), client_id), row);
    return row.session ? qualified_name(row.session->user) : std::string{};
  }

  const shard_reader& in_;
  const clean_wants& what_;
  clean_finds& into_;
  paged_filters filters_;
  tenant_backlog tenants_{in_, into_.tenant_bytes};
  expiry_scan expiry_{in_, what_, into_,
                      [this](std::uint32_t filter, std::uint64_t sequence) {
                        return of(filter).need_of(sequence);
                      }};
  std::unordered_map<std::uint32_t, pin> pins_;
  std::map<std::uint32_t, excess_messages> given_up_;
};

} // namespace

clean_finds find_to_clean(const shard_reader& in, const clean_wants& what) {
  clean_finds found;
  found.discards = count_owed(in, what.owed);
  if (!what.sweep) {
    for (const auto& [filter, up_to] : what.filters)
      clean(in, filter, up_to, found);
    return found;
  }
  // The disk quotas need the position of every holder.
  if (auto quick = found; sweep{in, what, quick, what.owners_in == 0}.run())
    return quick;
  sweep{in, what, found, false}.run();
  return found;
}

} // namespace troupe::shard
