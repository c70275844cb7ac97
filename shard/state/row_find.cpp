// What a shard asks its disk, answered out of the state database.

#include "devices/row_keys.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/state/owner_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/error.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <unordered_set>

namespace troupe::shard {

namespace {

/// The rows that one thread reads together.
constexpr std::size_t part_rows = 16;

/// Answers for one shard.
class finder : private shard_reader {
public:
  finder(const shard_reader& rows, const part_runner& run_parts)
    : shard_reader(rows),
      run_parts_(run_parts) {}

  disk_finds operator()(const row_wants& what) const;
  disk_finds operator()(const backlog_wants& what) const;
  disk_finds operator()(const clean_wants& what) const {
    return find_to_clean(*this, what);
  }
  disk_finds operator()(const retained_wants& what) const {
    return find_retained(*this, what);
  }

private:
  /// Reads the rows that `what` names one by one, in parts.
  void add_named_rows(const row_wants& what, row_finds& found) const;
  /// @param take  makes an element of `rows` of a decoded row and its bytes.
  template <class Rows, class Key, class Take>
  void add_lookups(row_family family, Rows& rows, Key key_of, Take take,
                   std::vector<std::function<void()>>& parts) const;
  void
  read_holders(std::span<row_finds::rows<holder_rows>::value_type> sessions,
               std::span<const std::string> prefixes) const;
  void read_retained(std::span<row_finds::rows<retained_row>::value_type> reads,
                     std::span<const std::string> keys) const;
  void add_timers(const timer_key& after, timer_kinds kinds,
                  row_finds& found) const;
  /// Adds the keys of `range` behind `after`, until `keys` is a full page.
  void add_owners(const owner_range& range, const std::string& after,
                  std::vector<std::string>& keys) const;

  const part_runner& run_parts_;
};

/// What one session holds.
struct holder_target final : row_target {
  holder_rows rows;
  void load_holder(const std::string&, std::uint32_t filter,
                   const holder_row& x) override {
    rows.all.push_back({filter, x, 0, false, false});
  }
  void load_holder_cursor(const std::string&, std::uint64_t x) override {
    rows.cursor = x;
  }
};

// ---- rows -------------------------------------------------------------------

/// Each command asks for its own rows, so an entry can name one large row
/// thousands of times.
/// @param rows  gets an element without a row for each of the names.
template <class Rows>
void list_distinct(const std::vector<std::string>& names, Rows& rows) {
  std::unordered_set<std::string_view> seen(names.size());
  for (const auto& name : names)
    if (seen.insert(name).second)
      rows.emplace_back(name, std::nullopt);
}

/// Divides `rows` into parts, each of which calls `read(some, their_keys)`.
template <class Rows, class Key, class Read>
void add_parts(Rows& rows, Key key_of, Read read,
               std::vector<std::function<void()>>& parts) {
  for (std::size_t first = 0; first < rows.size(); first += part_rows)
    parts.emplace_back([some = std::span{rows}.subspan(
                          first, std::min(part_rows, rows.size() - first)),
                        key_of, read] {
      std::vector<std::string> keys;
      keys.reserve(some.size());
      for (const auto& row : some)
        keys.push_back(key_of(row.first));
      read(some, keys);
    });
}

template <class Rows, class Key, class Take>
void finder::add_lookups(row_family family, Rows& rows, Key key_of, Take take,
                         std::vector<std::function<void()>>& parts) const {
  const auto read = [this, family, take](auto some, const auto& keys) {
    source().get_many(
      family, keys,
      [&](std::size_t i, std::string_view key, std::string_view value) {
        last_row row;
        decode(family, key, value, row);
        some[i].second = take(row, value);
      });
  };
  add_parts(rows, key_of, read, parts);
}

void finder::read_holders(
  std::span<row_finds::rows<holder_rows>::value_type> sessions,
  std::span<const std::string> prefixes) const {
  std::vector<holder_target> found(sessions.size());
  // Sorted by the number of the filter, as the keys are.
  source().scan_holders(
    prefixes, [&](std::size_t i, std::string_view key, std::string_view value) {
      decode(row_family::holder, key, value, found[i]);
    });
  for (std::size_t i = 0; i < sessions.size(); ++i)
    if (!found[i].rows.all.empty())
      sessions[i].second = std::move(found[i].rows);
}

/// No entry needs these rows, so a damaged one fails only its own read.
void finder::read_retained(
  std::span<row_finds::rows<retained_row>::value_type> reads,
  std::span<const std::string> keys) const try {
  source().get_many(
    row_family::retained, keys,
    [&](std::size_t i, std::string_view key, std::string_view value) {
      last_row row;
      decode(row_family::retained, key, value, row);
      reads[i].second = std::move(row.retained);
    });
} catch (const storage::damage_error&) {
  if (reads.size() == 1)
    reads.front().second.emplace();
  else
    for (std::size_t i = 0; i < reads.size(); ++i)
      read_retained(reads.subspan(i, 1), keys.subspan(i, 1));
}

void finder::add_named_rows(const row_wants& what, row_finds& found) const {
  using name = const std::string&;
  list_distinct(what.holders, found.holders);
  list_distinct(what.sessions, found.sessions);
  list_distinct(what.filters, found.filters);
  list_distinct(what.retained, found.retained);
  auto device_keys = what.device_keys; // Those of a job share their blocks.
  std::sort(device_keys.begin(), device_keys.end());
  list_distinct(device_keys, found.device_values);
  for (const auto& key : what.retained_reads)
    found.retained_reads.emplace_back(key, std::nullopt);
  std::vector<std::function<void()>> parts;
  add_parts(
    found.holders, [this](name id) { return holder_prefix(shard(), id); },
    [this](auto some, const auto& prefixes) { read_holders(some, prefixes); },
    parts);
  add_lookups(
    row_family::session, found.sessions,
    [this](name id) { return session_key(shard(), id); },
    [](last_row& row, auto) { return std::move(row.session); }, parts);
  add_lookups(
    row_family::filter, found.filters,
    [this](name filter) { return filter_key(shard(), {{}, filter}); },
    [](last_row& row, auto) { return row.filter; }, parts);
  const auto retained_key_of = [this](name key) {
    return retained_row_key(shard(), key);
  };
  add_lookups(
    row_family::retained, found.retained, retained_key_of,
    [](last_row& row, auto) { return std::move(row.retained); }, parts);
  add_parts(
    found.retained_reads, retained_key_of,
    [this](auto some, const auto& keys) { read_retained(some, keys); }, parts);
  // These are decoded only so that damage does not surface within a command.
  add_lookups(
    row_family::applied, found.device_values,
    [this](name key) { return device_row_key(shard(), key); },
    [](last_row&, std::string_view value) { return std::string{value}; },
    parts);
  // Waking another thread costs as much as reading a few rows.
  const auto count = found.holders.size() + found.sessions.size()
                     + found.filters.size() + found.retained.size()
                     + found.retained_reads.size() + found.device_values.size();
  if (run_parts_ && count >= 2 * part_rows)
    return run_parts_(parts);
  for (const auto& part : parts)
    part();
}

void finder::add_owners(const owner_range& range, const std::string& after,
                        std::vector<std::string>& keys) const {
  const auto shard_size = storage::key_of(shard()).size();
  const auto prefix = owned_key(shard(), range.prefix);
  // The keys without a node end where those with one begin.
  const auto rows = source().open_until(
    row_family::owned, prefix,
    range.without_node ? owned_key(shard(), owner_key(1, {}).substr(0, 1))
                       : storage::end_of_prefix(prefix));
  for (rows->seek(owned_key(shard(), std::max(after, range.prefix)));
       rows->valid(); rows->next()) {
    const auto key = rows->key().substr(shard_size);
    if (keys.size() == row_wants::owned_at_once || !range.contains(key))
      return;
    if (key != after || after.empty())
      keys.emplace_back(key);
  }
}

void finder::add_timers(const timer_key& after, timer_kinds kinds,
                        row_finds& found) const {
  constexpr std::size_t examined_max = 16 * timer_window::batch;
  constexpr auto kind_at = sizeof(std::uint16_t) + sizeof(std::uint64_t);
  found.timers_after = after;
  found.kinds = kinds;
  const auto first = timer_row_key(shard(), after, times());
  std::size_t examined = 0;
  scan(row_family::timer, storage::key_of(shard()), first,
       [&](std::string_view key, std::string_view value) {
         if (key == first)
           return true;
         const bool is_last = ++examined == examined_max;
         if (!is_last && key.size() > kind_at
             && !kinds.has(static_cast<timer_kind>(key[kind_at])))
           return true;
         last_row row;
         decode(row_family::timer, key, value, row);
         found.timers.push_back(std::move(*row.timer));
         found.more_timers =
           is_last || found.timers.size() == timer_window::batch;
         return !found.more_timers;
       });
}

disk_finds finder::operator()(const row_wants& what) const {
  row_finds found;
  found.token = what.token;
  add_named_rows(what, found);
  for (const auto& key : what.delayed) {
    last_row row;
    get(row_family::timer, timer_row_key(shard(), key, times()), row);
    found.delayed.emplace_back(key,
                               row.timer ? row.timer->second : message_ptr{});
  }
  if (what.timers)
    add_timers(*what.timers, what.kinds, found);
  if (what.owned) {
    found.owned_after = what.owned;
    found.owned_node = what.owned_node;
    for (const auto& range : owner_ranges(what.owned_node))
      add_owners(range, *what.owned, found.owned);
    found.more_owned = found.owned.size() == row_wants::owned_at_once;
  }
  return found;
}

// ---- backlog ----------------------------------------------------------------

disk_finds finder::operator()(const backlog_wants& what) const {
  backlog_finds found;
  found.token = what.token;
  std::map<std::uint64_t, backlog_finds::one> merged;
  const auto last =
    what.only.empty() ? what.up_to : std::min(what.up_to, what.only.back());
  found.up_to = last;
  const auto is_much = [&](std::size_t bytes) {
    return what.most_bytes != 0 && bytes >= what.most_bytes;
  };
  for (const auto& asked : what.filters) {
    std::size_t taken = 0;
    std::size_t bytes = 0;
    scan(row_family::backlog, storage::key_of(shard(), asked.filter),
         page_key(shard(), asked.filter, asked.after + 1),
         [&](std::string_view key, std::string_view value) {
           last_row row;
           decode(row_family::backlog, key, value, row);
           for (auto& x : row.page.entries) {
             if (x.sequence > last)
               return false;
             if (x.sequence <= asked.after
                 || (!what.only.empty()
                     && !std::binary_search(what.only.begin(), what.only.end(),
                                            x.sequence)))
               continue;
             if (taken++ == what.limit || is_much(bytes)) {
               found.more = true; // what is behind is not known
               found.up_to = std::min(found.up_to, x.sequence - 1);
               return false;
             }
             auto& one = merged[x.sequence];
             one.sequence = x.sequence;
             bytes += x.message ? x.message->memory() : 0;
             if (x.message)
               one.message = std::move(x.message);
             one.filters.push_back(asked.filter);
           }
           return true;
         });
  }
  std::size_t bytes = 0;
  for (auto& [sequence, one] : merged) {
    if (found.messages.size() == what.limit || is_much(bytes)
        || sequence > found.up_to) {
      found.more = true;
      found.up_to = std::min(found.up_to, sequence - 1);
      break;
    }
    if (!one.message) {
      last_row row;
      if (!get(row_family::message, message_key(shard(), sequence), row))
        continue; // cleaned away: nobody waits for it
      one.message = std::move(row.message.message);
    }
    bytes += one.message->memory();
    found.messages.push_back(std::move(one));
  }
  return found;
}

// ---- start ------------------------------------------------------------------

/// What is always in memory.
class shard_target final : public row_target {
public:
  explicit shard_target(shard_state_machine& to) : to_(to) {}
  void load(const applied_row& x) override { to_.load(x); }
  void load_record(std::string&& key, shared_record&& x) override {
    to_.load_record(std::move(key), std::move(x));
  }
  void load_filter(filter_name&& name, const filter_row& x) override {
    to_.load_filter(std::move(name), x);
  }
  void load_group(std::uint32_t filter, group_row&& x) override {
    to_.load_group(filter, std::move(x));
  }
  void load_exclusive(const std::string& client_id,
                      const std::string& filter) override {
    to_.load_exclusive(client_id, filter);
  }
  void load_outbox(std::uint16_t to, forward_command&& x) override {
    to_.load_outbox(to, std::move(x));
  }
  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    inbound_row row) override {
    to_.load_inbound(client_id, identifier, row);
  }
  void load_device_row(std::string_view, std::string_view value) override {
    to_.load_device_totals(value); // Startup reads only the totals.
  }
  void load_stream(stream_row&& x) override { to_.load_stream(std::move(x)); }

private:
  shard_state_machine& to_;
};

} // namespace

void row_source::get_many(row_family family, std::span<const std::string> keys,
                          const batch_reader& read) const {
  for (std::size_t i = 0; i < keys.size(); ++i)
    if (const auto value = get(family, keys[i]))
      read(i, keys[i], *value);
}

void row_source::scan_holders(std::span<const std::string> prefixes,
                              const batch_reader& read) const {
  for (std::size_t i = 0; i < prefixes.size(); ++i) {
    const auto rows = open(row_family::holder, prefixes[i]);
    for (rows->seek(prefixes[i]); rows->valid(); rows->next())
      read(i, rows->key(), rows->value());
  }
}

disk_finds find(const row_source& from, std::uint16_t shard,
                const time_base& times, const disk_wants& what,
                const part_runner& run_parts) {
  return std::visit(finder{{from, shard, times}, run_parts}, what);
}

void load_family(const row_source& from, row_family family, std::uint16_t shard,
                 const time_base& times, row_target& into) {
  const auto prefix = storage::key_of(shard);
  const auto device_prefix = device_row_key(shard, {});
  const auto segment_prefix = segment_keys(shard);
  const auto rows = from.open_uncached(family, prefix);
  for (rows->seek(prefix); rows->valid();) {
    if (family == row_family::applied
        && rows->key().starts_with(device_prefix)) {
      rows->seek(storage::end_of_prefix(device_prefix));
      continue;
    }
    if (family == row_family::applied
        && rows->key().starts_with(segment_prefix)) {
      rows->seek(storage::end_of_prefix(segment_prefix));
      continue;
    }
    load_row(family, rows->key(), rows->value(), shard, times, into);
    rows->next();
  }
}

void load_shard(const row_source& from, std::uint16_t shard,
                const time_base& times, shard_state_machine& into,
                bool with_filters) {
  shard_target target{into};
  for (const auto family :
       {row_family::applied, row_family::filter, row_family::group,
        row_family::exclusive, row_family::outbox, row_family::inbound})
    if (with_filters
        || (family != row_family::filter && family != row_family::group))
      load_family(from, family, shard, times, target);
  const auto totals_key =
    device_row_key(shard, devices::row_key(devices::row_kind::totals));
  if (const auto totals = from.get(row_family::applied, totals_key))
    load_row(row_family::applied, totals_key, *totals, shard, times, target);
}

} // namespace troupe::shard
