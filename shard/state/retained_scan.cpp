#include "shard/state/retained_scan.hpp"

#include "protocol/topic.hpp"
#include "shard/state/retained_index.hpp"
#include "shard/state/shard_reader.hpp"
#include "storage/error.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::shard {

namespace {

/// Where to look next when `key` (levels separated by U+0000) does not match
/// `filter`: the smallest key that still can; empty if there is none.
std::string next_candidate(std::string_view key, std::string_view filter) {
  if (key.starts_with('$') && filter.find_first_of("+#") == 0)
    return "%"; // [MQTT-4.7.2-1]
  std::size_t key_at = 0;
  std::size_t filter_at = 0;
  std::size_t last_wild = std::string::npos; // end of the last level under '+'
  while (true) {
    const auto key_end = std::min(key.find('\0', key_at), key.size());
    const auto filter_end =
      std::min(filter.find('/', filter_at), filter.size());
    const auto key_level = key.substr(key_at, key_end - key_at);
    const auto filter_level = filter.substr(filter_at, filter_end - filter_at);
    if (filter_level == "#")
      return std::string{key} + '\0'; // it matched: the very next key
    if (filter_level == "+") {
      last_wild = key_end;
    } else if (key_level != filter_level) {
      if (key_level < filter_level) // still ahead below the same parent
        return std::string{key.substr(0, key_at)} + std::string{filter_level};
      break;
    }
    const bool key_ends = key_end == key.size();
    const bool filter_ends = filter_end == filter.size();
    if (key_ends)
      return std::string{key} + '\0'; // the children of this key
    if (filter_ends)
      break; // the key goes deeper than the filter: next sibling
    key_at = key_end + 1;
    filter_at = filter_end + 1;
  }
  if (last_wild == std::string::npos)
    return {};
  return std::string{key.substr(0, last_wild)} + '\x01'; // its next sibling
}

/// The first key that can match, and the one after the last.
std::pair<std::string, std::string> key_range(const retained_search& search) {
  const std::string_view filter = search.filter;
  const auto wild = filter.find_first_of("+#");
  std::string from;
  std::string to{retained_index_mark};
  if (wild != 0) {
    const bool is_exact = wild == std::string_view::npos;
    from = retained_key(is_exact ? filter : filter.substr(0, wild - 1));
    to = from + (is_exact ? '\0' : '\x01');
  }
  if (!search.after.empty())
    from = std::max(from, search.after + '\0'); // the very next key
  if (!search.until.empty())
    to = std::min(to, search.until + '\0');
  return {std::move(from), std::move(to)};
}

/// Sorted topics that include all matches: a list of the index, or the
/// messages.
struct topic_list {
  std::string prefix;
  std::unique_ptr<row_source::cursor> rows{}; ///< null until it is needed
};

/// A cursor reads a large value even if its row does not match.
constexpr std::size_t bytes_per_examined_row = 4'096;

} // namespace

std::string retained_key(std::string_view topic) {
  std::string key{topic};
  std::replace(key.begin(), key.end(), '/', '\0');
  return key;
}

std::string retained_topic(std::string_view key) {
  std::string topic{key};
  std::replace(topic.begin(), topic.end(), '\0', '/');
  return topic;
}

// Each list has all matches, so a position that one of them has reached holds
// for all. They take turns at each mismatch, and the scan therefore costs about
// as much as the shortest list, whichever that is.
std::string scan_retained(const retained_opener& open, std::string_view prefix,
                          const retained_search& search, bool is_indexed,
                          const retained_taker& take) {
  std::vector<topic_list> lists;
  if (is_indexed)
    for (const auto& list : retained_index_lists(search.filter))
      lists.push_back({std::string{prefix} + list});
  const bool reads_messages = lists.empty();
  if (reads_messages)
    lists.push_back({std::string{prefix}});
  auto [position, end] = key_range(search);
  std::string last;
  std::size_t turn = lists.size() - 1;
  bool is_adjacent = false; // The list's cursor is just before `position`.
  for (std::size_t examined = 0; position < end;) {
    if (examined >= search.budget && !last.empty())
      return last;
    auto& list = lists[turn % lists.size()];
    if (list.rows == nullptr)
      list.rows = open(list.prefix + position, list.prefix + end);
    auto& rows = *list.rows;
    if (is_adjacent)
      rows.next();
    else
      rows.seek(list.prefix + position);
    if (!rows.valid() || !rows.key().starts_with(list.prefix))
      break;
    // A cursor may pause at the row that it has left.
    const auto key = std::max(rows.key().substr(list.prefix.size()),
                              std::string_view{position});
    if (key >= end)
      break;
    const bool has_paused = rows.has_paused();
    const auto value = reads_messages && !has_paused
                         ? std::optional{rows.value()}
                         : std::nullopt;
    examined += has_paused
                  ? storage::row_cursor::deleted_rows_max
                  : 1 + (value ? value->size() : 0) / bytes_per_examined_row;
    const bool is_match = protocol::matches(search.filter, retained_topic(key));
    if (is_match && !take(key, value))
      return last;
    last = key;
    position.assign(last).push_back('\0');
    is_adjacent = !has_paused && (is_match || lists.size() == 1);
    if (!is_adjacent)
      ++turn;
    if (is_match)
      continue;
    auto following = next_candidate(last, search.filter);
    if (following.empty())
      break;
    if (following > position) {
      position = std::move(following);
      is_adjacent = false;
    }
  }
  return {};
}

retained_finds find_retained(const shard_reader& in,
                             const retained_wants& what) {
  constexpr auto family = row_family::retained;
  const auto prefix = storage::key_of(in.shard());
  std::optional<bool> is_indexed;
  const auto open = [&](const std::string& from, const std::string& to) {
    return in.source().open_stepwise(family, from, to);
  };
  retained_finds found;
  for (const auto& search : what.searches) {
    auto& page = found.pages.emplace_back();
    std::size_t bytes = 0;
    const auto take = [&](std::string_view key,
                          std::optional<std::string_view> value) {
      if (page.rows.size() == search.limit
          || bytes >= backlog_wants::page_bytes)
        return false;
      const auto row_key = retained_row_key(in.shard(), key);
      last_row row;
      if (value)
        in.decode(family, row_key, *value, row);
      else if (!in.get(family, row_key, row))
        return true;
      bytes += row.retained->message->memory();
      page.rows.emplace_back(key, std::move(*row.retained));
      return true;
    };
    try {
      if (!is_indexed)
        is_indexed = has_retained_index(in.source(), in.shard());
      page.next = scan_retained(open, prefix, search, *is_indexed, take);
    } catch (const storage::damage_error&) {
      page.is_unreadable = page.rows.empty();
      if (!page.is_unreadable)
        page.next = page.rows.back().first;
    }
  }
  return found;
}

} // namespace troupe::shard
