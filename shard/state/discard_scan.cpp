#include "shard/state/discard_scan.hpp"

#include "storage/keys.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace troupe::shard {

namespace {

std::vector<std::uint32_t> filters_of_message(const shard_reader& in,
                                              std::uint64_t sequence) {
  last_row row;
  in.get(row_family::message, message_key(in.shard(), sequence), row);
  return {row.message.filters.begin(), row.message.filters.end()};
}

/// @param is_shared  whether the message is stored for several filters.
void count_message(const shard_reader& in, std::uint64_t sequence,
                   bool is_shared, const std::vector<owed_messages*>& all) {
  std::optional<std::vector<std::uint32_t>> filters;
  for (auto* owed : all) {
    if (sequence > owed->disk_up_to || !owed->includes(sequence))
      continue;
    if (is_shared && !owed->others.empty() && !filters)
      filters = filters_of_message(in, sequence);
    if (!filters || !owed->is_held_otherwise(sequence, *filters))
      ++owed->found.count;
  }
}

/// @param all  without exceptions, so that each is owed one range.
void count_ranges(const std::vector<std::uint64_t>& sequences,
                  const std::vector<owed_messages*>& all) {
  const auto behind = [&sequences](std::uint64_t sequence) {
    return std::upper_bound(sequences.begin(), sequences.end(), sequence);
  };
  for (auto* owed : all)
    owed->found.count += static_cast<std::size_t>(
      behind(std::max(owed->after, owed->disk_up_to)) - behind(owed->after));
}

void count_in_pages(const shard_reader& in, std::uint32_t filter,
                    const std::vector<owed_messages*>& all) {
  constexpr std::size_t sequences_max = 65'536; // at once
  auto start = all.front()->start();
  std::vector<owed_messages*> ranges;
  std::vector<owed_messages*> with_exceptions;
  for (auto* owed : all) {
    start = std::min(start, owed->start());
    const bool is_range =
      owed->open.empty() && owed->settled.empty() && owed->others.empty();
    (is_range ? ranges : with_exceptions).push_back(owed);
  }
  std::vector<std::uint64_t> sequences;
  in.scan(row_family::backlog, storage::key_of(in.shard(), filter),
          page_key(in.shard(), filter, start + 1),
          [&](std::string_view key, std::string_view value) {
            last_row row;
            in.decode(row_family::backlog, key, value, row);
            for (const auto& entry : row.page.entries) {
              count_message(in, entry.sequence, !entry.message,
                            with_exceptions);
              sequences.push_back(entry.sequence);
            }
            if (sequences.size() >= sequences_max)
              count_ranges(std::exchange(sequences, {}), ranges);
            return true;
          });
  count_ranges(sequences, ranges);
}

} // namespace

std::vector<discard> count_owed(const shard_reader& in,
                                std::vector<owed_messages> all) {
  std::map<std::uint32_t, std::vector<owed_messages*>> by_filter;
  for (auto& owed : all)
    by_filter[owed.filter].push_back(&owed);
  for (const auto& entry : by_filter)
    count_in_pages(in, entry.first, entry.second);
  std::vector<discard> found;
  for (auto& owed : all)
    if (owed.found.count != 0)
      found.push_back(std::move(owed.found));
  return found;
}

} // namespace troupe::shard
