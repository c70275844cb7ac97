// What a shard asks its disk, answered out of the state database.

#include "devices/row_keys.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/state/owner_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/shard_reader.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <unordered_map>
#include <unordered_set>

namespace troupe::shard {

namespace {

/// Answers for one shard.
class finder : private shard_reader {
public:
  using shard_reader::shard_reader;

  disk_finds operator()(const row_wants& what) const;
  disk_finds operator()(const backlog_wants& what) const;
  disk_finds operator()(const clean_wants& what) const {
    return find_to_clean(*this, what);
  }
  disk_finds operator()(const retained_wants& what) const {
    return find_retained(*this, what);
  }

private:
  std::optional<holder_rows> holders_of(const std::string& client_id) const;
  row_finds::rows<std::string>
  device_values_of(std::vector<std::string> keys) const;
  void add_timers(const timer_key& after, timer_kinds kinds,
                  row_finds& found) const;
  /// Adds the keys of `range` behind `after`, until `keys` is a full page.
  void add_owners(const owner_range& range, const std::string& after,
                  std::vector<std::string>& keys) const;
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
std::vector<std::string> distinct(const std::vector<std::string>& keys) {
  std::unordered_set<std::string_view> seen(keys.size());
  std::vector<std::string> found;
  for (const auto& key : keys)
    if (seen.insert(key).second)
      found.push_back(key);
  return found;
}

std::optional<holder_rows>
finder::holders_of(const std::string& client_id) const {
  holder_target found;
  const auto prefix = holder_prefix(shard(), client_id);
  // Sorted by the number of the filter, as the keys are.
  scan(row_family::holder, prefix, prefix,
       [&](std::string_view key, std::string_view value) {
         decode(row_family::holder, key, value, found);
         return true;
       });
  if (found.rows.all.empty())
    return std::nullopt;
  return std::move(found.rows);
}

row_finds::rows<std::string>
finder::device_values_of(std::vector<std::string> keys) const {
  // The devices of one entry share their counts and jobs.
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  row_finds::rows<std::string> found;
  found.reserve(keys.size());
  for (auto& key : keys) {
    const auto stored_key = device_row_key(shard(), key);
    auto value = source().get(row_family::applied, stored_key);
    if (value) { // A damaged row must not surface in the middle of a command.
      last_row unused;
      decode(row_family::applied, stored_key, *value, unused);
    }
    found.emplace_back(std::move(key), std::move(value));
  }
  return found;
}

void finder::add_owners(const owner_range& range, const std::string& after,
                        std::vector<std::string>& keys) const {
  const auto shard_size = storage::key_of(shard()).size();
  const auto prefix = owned_key(shard(), range.prefix);
  scan(row_family::owned, prefix,
       owned_key(shard(), std::max(after, range.prefix)),
       [&](std::string_view row_key, std::string_view) {
         const auto key = row_key.substr(shard_size);
         if (keys.size() == row_wants::owned_at_once || !range.contains(key))
           return false;
         if (key != after || after.empty())
           keys.emplace_back(key);
         return true;
       });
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
  for (const auto& id : distinct(what.sessions)) {
    last_row row;
    get(row_family::session, session_key(shard(), id), row);
    found.sessions.emplace_back(id, std::move(row.session));
  }
  for (const auto& id : distinct(what.holders))
    found.holders.emplace_back(id, holders_of(id));
  for (const auto& filter : distinct(what.filters)) {
    last_row row;
    get(row_family::filter, filter_key(shard(), {{}, filter}), row);
    found.filters.emplace_back(filter, row.filter);
  }
  for (const auto& key : distinct(what.retained)) {
    last_row row;
    get(row_family::retained, retained_row_key(shard(), key), row);
    found.retained.emplace_back(key, std::move(row.retained));
  }
  for (const auto& key : what.retained_reads) {
    last_row row;
    get(row_family::retained, retained_row_key(shard(), key), row);
    found.retained_reads.emplace_back(key, std::move(row.retained));
  }
  for (const auto& key : what.delayed) {
    last_row row;
    get(row_family::timer, timer_row_key(shard(), key, times()), row);
    found.delayed.emplace_back(key,
                               row.timer ? row.timer->second : message_ptr{});
  }
  found.device_values = device_values_of(what.device_keys);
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
                    std::uint64_t incarnation) override {
    to_.load_inbound(client_id, identifier, incarnation);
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
                const part_runner&) {
  return std::visit(finder{from, shard, times}, what);
}

void load_family(const row_source& from, row_family family, std::uint16_t shard,
                 const time_base& times, row_target& into) {
  const auto prefix = storage::key_of(shard);
  const auto device_prefix = device_row_key(shard, {});
  const auto segment_prefix = segment_keys(shard);
  const auto rows = from.open(family, prefix);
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
