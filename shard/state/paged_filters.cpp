#include "shard/state/paged_filters.hpp"

#include "shard/sink_names.hpp"
#include "storage/keys.hpp"

#include <cassert>
#include <ranges>
#include <set>

namespace troupe::shard {

namespace {

constexpr std::size_t listed_bytes_max = 1'024;
constexpr std::size_t named_members_max = 5;
/// A filter with more holders is summarized in its hint.
constexpr std::size_t hinted_holders_max = 1'024;
/// Of all hints together, so that they take a few megabytes at most.
constexpr std::size_t hinted_names_max = 32'768;
/// A filter's lookups cost about as much as scanning so many others.
constexpr std::size_t filters_per_lookup = 32;

auto parts_of(std::string_view text, char separator) {
  return text | std::views::split(separator)
         | std::views::transform([](auto part) {
             return std::string_view{part.begin(), part.end()};
           });
}

/// Keeps the last row of the kinds that `last_row` lacks.
struct paged_target final : row_target {
  filter_name name;
  filter_row filter;
  std::uint64_t position = 0;
  std::uint32_t next_filter = 0;

  void load(const applied_row& x) override { next_filter = x.next_filter; }
  void load_filter(filter_name&& x, const filter_row& row) override {
    name = std::move(x);
    filter = row;
  }
  void load_holder(const std::string&, std::uint32_t,
                   const holder_row& x) override {
    position = std::max(position, x.start);
  }
  void load_holder_cursor(const std::string&, std::uint64_t x) override {
    position = std::max(position, x);
  }
};

bool seek_exactly(row_source::cursor& rows, const std::string& key) {
  rows.seek(key);
  return rows.valid() && rows.key() == key;
}

} // namespace

void list_holder(filter_row& row, const filter_name& name,
                 std::string_view client_id, bool holds) {
  auto& list = row.listed_holders;
  const auto entry = std::string{client_id} + '\0';
  if (!holds) {
    if (const auto at = ('\0' + list).find('\0' + entry);
        at != std::string::npos)
      list.erase(at, entry.size());
  } else if (list.size() + entry.size() <= listed_bytes_max
             && !std::ranges::contains(parts_of(name.filter, '/'), client_id)) {
    list += entry;
  }
}

void paged_filter::add_holder(const std::string& id, std::uint64_t position) {
  if (count++ == 0 || position < done) {
    done = position;
    client_id = id;
  }
  furthest = std::max(furthest, position);
  holders.push_back(position);
  if (is_sink_holder(id))
    rules_done = std::min(rules_done, position);
  if (members.size() < named_members_max)
    members.push_back(id);
  if (named.size() == 2 * named_max) {
    std::ranges::nth_element(named, named.begin() + named_max);
    named.resize(named_max);
  }
  named.emplace_back(position, id);
}

const paged_filter& paged_filters::of(std::uint32_t id) const {
  static const paged_filter nobody = [] {
    paged_filter x;
    x.done = x.furthest = ~std::uint64_t{0};
    return x;
  }();
  const auto at = all_.find(id);
  return at == all_.end() ? nobody : at->second;
}

void paged_filters::read(row_source::cursor& pages, clean_finds& into) {
  for (pages.seek(storage::key_of(in_.shard())); pages.valid();) {
    const auto id = storage::get<std::uint32_t>(pages.key(), 2);
    last_row first;
    in_.decode(row_family::backlog, pages.key(), pages.value(), first);
    const auto hint = what_.hints.find(id);
    auto& filter = all_[id];
    filter.needs_hint = hint != what_.hints.end();
    filter.name = filter.needs_hint ? hint->second.name : first.page.filter;
    pages.seek(storage::end_of_prefix(storage::key_of(in_.shard(), id)));
  }
  if (all_.empty())
    return;
  open_at_one_moment();
  const bool are_many = all_.size() > hinted_holders_max
                        && all_.size() * filters_per_lookup > numbered_;
  const auto filters = std::views::values(all_);
  if (are_many || std::ranges::any_of(filters, [](const paged_filter& x) {
        return x.name.filter.empty();
      }))
    into.scanned_rows += scan_filters();
  if (!are_many)
    for (auto& [id, filter] : all_)
      read_by_key(id, filter);
  if (!std::ranges::all_of(filters, &paged_filter::is_found))
    into.scanned_rows += scan_holders();
  if (!are_many)
    into.hints = make_hints();
  for (auto& [id, filter] : all_)
    finish(id, filter);
  std::erase_if(all_, [](const auto& x) { return x.second.count == 0; });
}

/// A count of holders proves something only about the rows of its own moment.
/// Every write of a filter or a holder also changes the row of `applied`.
void paged_filters::open_at_one_moment() {
  const auto& rows = in_.source();
  const auto key = applied_key(in_.shard());
  auto after = rows.get(row_family::applied, key);
  std::optional<std::string> before;
  do {
    filter_rows_ = rows.open(row_family::filter, key);
    holder_rows_ = rows.open(row_family::holder, key);
    group_rows_ = rows.open(row_family::group, key);
    before = std::exchange(after, rows.get(row_family::applied, key));
  } while (before != after);
  paged_target found;
  if (after)
    in_.decode(row_family::applied, key, *after, found);
  numbered_ = found.next_filter;
}

void paged_filters::read_by_key(std::uint32_t id, paged_filter& filter) {
  if (filter.name.filter.empty())
    return;
  paged_target found;
  if (const auto key = filter_key(in_.shard(), filter.name);
      seek_exactly(*filter_rows_, key))
    in_.decode(row_family::filter, key, filter_rows_->value(), found);
  // Numbers are never used again, so another one says that the filter is gone.
  filter.is_found = found.filter.id != id;
  if (filter.is_found)
    return;
  filter.row = std::move(found.filter);
  find_holders(id, filter);
}

void paged_filters::find_holders(std::uint32_t id, paged_filter& filter) {
  const auto& row = *filter.row;
  std::set<std::string_view> candidates{std::from_range,
                                        parts_of(filter.name.filter, '/')};
  candidates.insert_range(parts_of(row.listed_holders, '\0'));
  if (const auto hint = what_.hints.find(id); hint != what_.hints.end()) {
    if (hint->second.is_summary && row.holders > hinted_holders_max) {
      filter.is_found = summarize(id, filter, hint->second);
      return;
    }
    candidates.insert_range(hint->second.holders);
  }
  if (candidates.size() < row.holders)
    return;
  std::vector<std::pair<std::string_view, std::uint64_t>> found;
  for (const auto candidate : candidates)
    if (found.size() < row.holders)
      if (const auto position = position_of(candidate, id))
        found.emplace_back(candidate, *position);
  filter.is_found = found.size() == row.holders;
  if (filter.is_found)
    for (const auto& [client_id, position] : found)
      filter.add_holder(std::string{client_id}, position);
}

/// Cursors only grow, and new holders begin behind all messages. So the slowest
/// holder is still the slowest one while it has not moved.
bool paged_filters::summarize(std::uint32_t id, paged_filter& filter,
                              const filter_hint& hint) {
  if (!may_summarize_
      || (!filter.name.shared() && position_of(hint.slowest, id) != hint.done))
    return false;
  filter.done = hint.done;
  filter.furthest = hint.furthest;
  filter.count = filter.row->holders;
  filter.client_id = hint.slowest;
  filter.members = hint.holders;
  filter.is_summary = true;
  return true;
}

std::optional<std::uint64_t>
paged_filters::position_of(std::string_view client_id, std::uint32_t id) {
  paged_target found;
  for (const auto number : {id, std::uint32_t{0}})
    if (const auto key = holder_key(in_.shard(), client_id, number);
        seek_exactly(*holder_rows_, key))
      in_.decode(row_family::holder, key, holder_rows_->value(), found);
    else if (number == id)
      return std::nullopt;
  return found.position;
}

std::uint64_t paged_filters::scan_filters() {
  auto& rows = *filter_rows_;
  std::uint64_t count = 0;
  for (rows.seek(storage::key_of(in_.shard())); rows.valid(); rows.next()) {
    ++count;
    paged_target found;
    in_.decode(row_family::filter, rows.key(), rows.value(), found);
    if (const auto at = all_.find(found.filter.id); at != all_.end()) {
      at->second.needs_hint |= at->second.name.filter.empty();
      at->second.name = std::move(found.name);
      at->second.row = std::move(found.filter);
    }
  }
  return count;
}

std::uint64_t paged_filters::scan_holders() {
  constexpr auto number_size = sizeof(std::uint32_t);
  auto& rows = *holder_rows_;
  std::uint64_t count = 0;
  std::string cursor_key;
  std::string cursor_value;
  for (rows.seek(storage::key_of(in_.shard())); rows.valid(); rows.next()) {
    ++count;
    const auto key = rows.key();
    paged_target found;
    if (key.size() <= sizeof(std::uint16_t) + number_size)
      in_.decode(row_family::holder, key, rows.value(), found); // It throws.
    const auto prefix = key.substr(0, key.size() - number_size);
    const auto id = storage::get<std::uint32_t>(key, prefix.size());
    if (id == 0) {
      cursor_key = key;
      cursor_value = rows.value();
    }
    const auto at = all_.find(id);
    if (at == all_.end() || at->second.is_found)
      continue; // Most rows are not worth decoding.
    in_.decode(row_family::holder, key, rows.value(), found);
    if (cursor_key.size() == key.size() && cursor_key.starts_with(prefix))
      in_.decode(row_family::holder, cursor_key, cursor_value, found);
    at->second.needs_hint = true;
    at->second.add_holder(std::string{prefix.substr(2, prefix.size() - 3)},
                          found.position);
  }
  return count;
}

filter_hints paged_filters::make_hints() const {
  filter_hints hints;
  std::size_t names = 0;
  for (const auto& [id, filter] : all_) {
    if (!filter.needs_hint || !filter.row)
      continue;
    filter_hint hint{filter.name, filter.members,  filter.client_id,
                     filter.done, filter.furthest, true};
    if (filter.count <= hinted_holders_max) {
      assert(filter.named.size() == filter.count);
      if (names += 1 + filter.count; names > hinted_names_max)
        continue;
      hint.holders.assign_range(std::views::values(filter.named));
      hint.is_summary = false;
    }
    hints.emplace(id, std::move(hint));
  }
  return hints;
}

void paged_filters::finish(std::uint32_t id, paged_filter& filter) {
  std::ranges::sort(filter.holders);
  if (const auto key = group_key(in_.shard(), id);
      (filter.name.shared() || !filter.row)
      && seek_exactly(*group_rows_, key)) {
    last_row row;
    in_.decode(row_family::group, key, group_rows_->value(), row);
    const auto& group = filter.group.emplace(std::move(row.group));
    filter.done = group.open.empty() ? group.up_to : group.open.front() - 1;
    filter.furthest = filter.done;
    filter.count = 1;
    filter.client_id.clear();
  } else if (what_.in_cluster && filter.row) {
    filter.done = std::max(filter.done, filter.row->floor);
    filter.furthest = std::max(filter.furthest, filter.row->floor);
  }
}

} // namespace troupe::shard
