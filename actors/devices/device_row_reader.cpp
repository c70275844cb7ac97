#include "actors/devices/device_row_reader.hpp"

#include "actors/devices/device_shared.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"

#include <algorithm>
#include <deque>
#include <iterator>

namespace troupe::actors {

namespace {

/// Makes `end` the earlier of two ends of a page, of which empty means none.
void lower_page_end(std::string& end, const std::string& other) {
  if (!other.empty() && (end.empty() || other < end))
    end = other;
}

} // namespace

base::result<std::vector<std::optional<std::string>>>
device_row_reader::values(const std::vector<address>& addresses) const {
  std::vector<std::optional<std::string>> found(addresses.size());
  // The places in `addresses` that each shard has not answered yet.
  std::vector<std::deque<std::size_t>> open(node_.shard_count());
  for (std::size_t i = 0; i < addresses.size(); ++i)
    open.at(addresses[i].first).push_back(i);
  while (true) {
    std::vector<std::pair<std::uint16_t, device_values_query>> asked;
    for (const auto& places : open) {
      if (places.empty())
        continue;
      auto& keys =
        asked
          .emplace_back(addresses[places.front()].first, device_values_query{})
          .second.keys;
      keys.resize(std::min(places.size(), page_limits::rows));
      for (std::size_t i = 0; i < keys.size(); ++i)
        keys[i] = addresses[places[i]].second;
    }
    if (asked.empty())
      return found;
    auto answers = queries_.ask_each(asked);
    for (std::size_t i = 0; i < answers.size(); ++i) {
      if (!answers[i])
        return answers[i].error();
      auto& places = open[asked[i].first];
      auto& received = answers[i]->values;
      if (received.empty() || received.size() > places.size())
        return base::error{base::error_kind::internal,
                           "shard " + std::to_string(asked[i].first)
                             + " has answered with the wrong number of rows"};
      for (auto& value : received) {
        found[places.front()] = std::move(value);
        places.pop_front();
      }
    }
  }
}

base::result<device_row_page> device_row_reader::scan(row_scan range) const {
  auto& prefixes = range.prefixes;
  std::erase_if(prefixes, [&range](const std::string& prefix) {
    return key_after_prefix(prefix) <= range.after;
  });
  std::sort(prefixes.begin(), prefixes.end());
  prefixes.erase(std::unique(prefixes.begin(), prefixes.end()), prefixes.end());
  device_row_page page;
  if (prefixes.empty())
    return page;
  if (prefixes.size() > page_limits::rows) {
    prefixes.resize(page_limits::rows);
    page.next = key_after_prefix(prefixes.back());
  }

  const auto limit = std::max<std::size_t>(range.limit, 1);
  device_scan_query query{std::move(prefixes), std::move(range.after), limit};
  if (range.shard) {
    auto answer = queries_.ask(*range.shard, query);
    if (answer)
      lower_page_end(answer->next, page.next);
    return answer;
  }
  // Names are spread evenly, so twice a shard's share mostly fills the page.
  constexpr std::size_t share_min = 16;
  query.limit =
    std::min(limit, std::max(share_min, 2 * limit / node_.shard_count()));
  for (auto& answer : queries_.ask_all(query)) {
    if (!answer)
      return answer.error();
    lower_page_end(page.next, answer->next);
    std::move(answer->rows.begin(), answer->rows.end(),
              std::back_inserter(page.rows));
  }
  // After `page.next`, the rows of some shard are missing, so the page ends
  // there.
  if (!page.next.empty())
    std::erase_if(page.rows,
                  [&page](const auto& row) { return row.first > page.next; });
  std::sort(page.rows.begin(), page.rows.end());
  if (page.rows.size() > limit) {
    page.rows.resize(limit);
    page.next = page.rows.back().first;
  }
  return page;
}

base::result<void>
device_row_reader::visit_all(const std::string& prefix,
                             const row_visitor& visit) const {
  std::vector<std::pair<std::uint16_t, device_scan_query>> asked(
    node_.shard_count());
  for (std::size_t i = 0; i < asked.size(); ++i) {
    asked[i].first = static_cast<std::uint16_t>(i);
    asked[i].second.prefixes.push_back(prefix);
  }
  while (!asked.empty()) {
    const auto answers = queries_.ask_each(asked);
    for (std::size_t i = 0; i < answers.size(); ++i) {
      if (!answers[i])
        return answers[i].error();
      for (const auto& row : answers[i]->rows)
        visit(row.first, row.second);
      asked[i].second.after = answers[i]->next;
    }
    std::erase_if(asked,
                  [](const auto& one) { return one.second.after.empty(); });
  }
  return {};
}

} // namespace troupe::actors
