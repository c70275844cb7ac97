#include "shard/state/retained_index.hpp"

#include "base/replayed_features.hpp"
#include "shard/state/row_codec.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

/// Each row repeats the topic, so the levels after these are left out.
constexpr std::size_t indexed_levels_max = 16;

/// Calls `f(position, level)` for the first `indexed_levels_max` levels.
template <class F>
void for_each_indexed_level(std::string_view text, char separator, F&& f) {
  std::size_t at = 0;
  for (std::size_t i = 0; i < indexed_levels_max && at <= text.size(); ++i) {
    const auto end = std::min(text.find(separator, at), text.size());
    f(i, text.substr(at, end - at));
    at = end + 1;
  }
}

std::string index_list(std::size_t position, std::string_view level,
                       std::string_view key = {}) {
  std::string made;
  made.reserve(level.size() + key.size() + 3);
  made += retained_index_mark;
  made += static_cast<char>(position);
  made += level;
  made += '\0';
  made += key;
  return made;
}

/// Whether the stored rows have messages, and each later flush keeps the index.
bool needs_retained_index(const row_source& from, std::uint16_t shard) {
  struct applied_target final : row_target {
    bool needs_index = false;
    void load(const applied_row& row) override {
      needs_index = row.retained != 0
                    && row.version >= base::features::retained_index.since;
    }
  } found;
  const auto key = applied_key(shard);
  if (const auto value = from.get(row_family::applied, key))
    load_row(row_family::applied, key, *value, shard, {time_point{}, 0}, found);
  return found.needs_index;
}

} // namespace

std::vector<std::string> retained_index_keys(std::string_view key) {
  std::vector<std::string> keys;
  for_each_indexed_level(
    key, '\0', [&](std::size_t position, std::string_view level) {
      if (position != 0) // The messages themselves are sorted by that one.
        keys.push_back(index_list(position, level, key));
    });
  return keys;
}

std::string_view indexed_retained_key(std::string_view index_key) noexcept {
  const auto end = index_key.find('\0', retained_index_mark.size() + 1);
  return end == std::string_view::npos ? std::string_view{}
                                       : index_key.substr(end + 1);
}

std::vector<std::string> retained_index_lists(std::string_view filter) {
  std::vector<std::string> lists;
  bool follows_wildcard = false;
  for_each_indexed_level(filter, '/',
                         [&](std::size_t position, std::string_view level) {
                           if (level == "+" || level == "#")
                             follows_wildcard = true;
                           else if (follows_wildcard)
                             lists.push_back(index_list(position, level));
                         });
  return lists;
}

bool has_retained_index(const row_source& from, std::uint16_t shard) {
  const auto mark = from.get(row_family::retained,
                             retained_row_key(shard, retained_index_mark));
  return mark && mark->empty();
}

std::vector<storage::row> extend_retained_index(const row_source& from,
                                                std::uint16_t shard) {
  constexpr std::size_t rows_max = 4'000;
  constexpr std::size_t bytes_max = std::size_t{2} << 20;
  constexpr auto family = row_family::retained;
  const auto mark_key = retained_row_key(shard, retained_index_mark);
  const auto mark = from.get(family, mark_key);
  if ((mark && mark->empty()) || !needs_retained_index(from, shard))
    return {};
  const auto shard_size = mark_key.size() - retained_index_mark.size();
  const auto first = retained_row_key(shard, mark ? *mark + '\0' : "");
  const auto messages = from.open_stepwise(family, first, mark_key);
  std::vector<storage::row> rows;
  std::size_t examined = 0;
  std::size_t bytes = 0;
  std::string last;
  const auto has_more = [&] {
    return messages->valid() && messages->key() < mark_key;
  };
  for (messages->seek(first);
       has_more() && examined + rows.size() < rows_max && bytes < bytes_max;) {
    const std::string row_key{messages->key()};
    const bool has_paused = messages->has_paused();
    last = row_key.substr(shard_size);
    examined += has_paused ? storage::row_cursor::deleted_rows_max : 1;
    bytes += has_paused ? 0 : messages->value().size();
    if (!has_paused || from.get(family, row_key))
      for (const auto& key : retained_index_keys(last)) {
        bytes += key.size();
        rows.push_back({static_cast<std::uint8_t>(family),
                        retained_row_key(shard, key), std::string{}});
      }
    if (has_paused)
      messages->seek(row_key + '\0');
    else
      messages->next();
  }
  rows.push_back({static_cast<std::uint8_t>(family), mark_key,
                  has_more() ? std::move(last) : std::string{}});
  return rows;
}

} // namespace troupe::shard
