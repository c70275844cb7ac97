#include "shard/state/filter_table.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

bool is_client_event_topic(std::string_view filter) noexcept {
  return filter.starts_with("$SYS/brokers/")
         && filter.find("/clients/") != std::string_view::npos
         && !protocol::has_wildcard(filter);
}

std::string filter_table::row_key(const filter_name& name) {
  return name.by_topic() ? name.filter : row_key(name.share_name, name.filter);
}

std::string filter_table::row_key(std::string_view share_name,
                                  std::string_view filter) {
  std::string key;
  key.reserve(share_name.size() + 1 + filter.size());
  return key.append(share_name).append(1, '\0').append(filter);
}

filter_state* filter_table::find(const filter_name& name) {
  return rows_.find(row_key(name));
}

filter_state* filter_table::find_group(std::string_view share_name,
                                       std::string_view filter) {
  return rows_.find(row_key(share_name, filter));
}

bool filter_table::has_group(std::string_view share_name,
                             std::string_view filter) const {
  return rows_.peek(row_key(share_name, filter)) != nullptr;
}

// ---- matching --------------------------------------------------------------

template <class F>
void filter_table::for_each_candidate(std::string_view topic, F&& f) {
  if (wildcards_.empty())
    return;
  for (const auto shape : wildcards_.match(topic)) {
    candidate_.assign(1, '\0');
    shape.append_filter(topic, candidate_);
    f(std::string_view{candidate_});
  }
}

const std::vector<filter_state*>& filter_table::match(std::string_view topic) {
  matched_.clear();
  for_each_candidate(topic, [&](std::string_view key) {
    if (auto* row = rows_.find(key))
      matched_.push_back(row);
  });
  if (matched_.size() > 1) {
    // The order of the shapes differs between replicas. Two shapes yield the
    // same filter only for a topic that has a wildcard itself.
    std::sort(
      matched_.begin(), matched_.end(),
      [](const auto* a, const auto* b) { return a->row.id < b->row.id; });
    matched_.erase(std::unique(matched_.begin(), matched_.end()),
                   matched_.end());
  }
  if (auto* exact = rows_.find(topic))
    matched_.insert(matched_.begin(), exact);
  if (definitions_.empty())
    return matched_;
  matched_ids_.clear();
  definitions_.match(topic, matched_ids_);
  for (const auto id : matched_ids_)
    matched_.push_back(by_id_.at(id));
  return matched_;
}

bool filter_table::may_match(std::string_view topic) {
  if (rows_.knows(topic) ? rows_.find(topic) != nullptr : may_be_held(topic))
    return true;
  bool found = false;
  for_each_candidate(topic, [&](std::string_view key) {
    found = found || !rows_.knows(key) || rows_.find(key) != nullptr;
  });
  if (found)
    return true;
  matched_ids_.clear();
  definitions_.match(topic, matched_ids_);
  return !matched_ids_.empty();
}

bool filter_table::may_keep_qos0(std::string_view topic) {
  bool is_unknown = !rows_.knows(topic) && may_be_held(topic);
  for_each_candidate(topic, [&](std::string_view key) {
    is_unknown = is_unknown || !rows_.knows(key);
  });
  if (is_unknown)
    return true;
  const auto& matched = match(topic);
  return std::any_of(matched.begin(), matched.end(), [](const auto* filter) {
    return filter->row.qos0_holders != 0;
  });
}

// ---- changes ---------------------------------------------------------------

/// Whatever is not a part of the row, of one that has come into memory.
void filter_table::remember(filter_state& x) {
  x.serial = ++last_serial_;
  by_id_[x.row.id] = &x;
  if (x.name.by_shape())
    ++resident_wildcards_;
  else if (!x.name.by_topic())
    definitions_.add(x.name.filter, x.row.id);
  if (x.shared()) {
    x.group = std::make_unique<group_state>();
    groups_[x.row.id] = &x;
  }
}

void filter_table::forget(const filter_state& x) {
  by_id_.erase(x.row.id);
  groups_.erase(x.row.id);
  if (x.name.by_shape())
    --resident_wildcards_;
  else if (!x.name.by_topic())
    definitions_.remove(x.name.filter, x.row.id);
}

void filter_table::announce(const filter_name& name) {
  if (name.by_shape())
    wildcards_.add(name.filter);
  else if (name.by_topic() && context_.options.exact_filters != nullptr)
    context_.options.exact_filters->add(name.filter);
  event_filters_ += is_client_event_topic(name.filter) ? 1U : 0U;
  context_.effects.filter_held(name.share_name, name.filter, true);
}

filter_state& filter_table::make(const filter_name& name) {
  auto& made = rows_.change(row_key(name));
  made.name = name;
  made.row.id = context_.applied.next_filter++;
  remember(made);
  announce(name);
  return made;
}

filter_row& filter_table::change(const filter_state& x) {
  return rows_.change(row_key(x.name)).row;
}

void filter_table::erase(filter_state& row) {
  forget(row);
  if (row.name.by_shape())
    wildcards_.remove(row.name.filter);
  const auto name = std::move(row.name);
  rows_.erase(row_key(name));
  event_filters_ -= is_client_event_topic(name.filter) ? 1U : 0U;
  context_.effects.filter_held(name.share_name, name.filter, false);
}

// ---- rows ------------------------------------------------------------------

void filter_table::want_matching(std::string_view topic, row_wants& to) {
  // With a wildcard, `supply` would store the row under another key, and the
  // topic would be wanted forever.
  if (!rows_.knows(topic) && may_be_held(topic)
      && !protocol::has_wildcard(topic))
    to.filters.emplace_back(topic);
  for_each_candidate(topic, [&](std::string_view key) {
    if (!rows_.knows(key))
      to.filters.emplace_back(key.substr(1));
  });
}

void filter_table::want(const filter_name& name, row_wants& to) {
  const bool is_exact = name.by_topic();
  if ((!is_exact && !name.by_shape()) || rows_.knows(row_key(name)))
    return;
  if (is_exact ? may_be_held(name.filter) : wildcards_.may_have(name.filter))
    to.filters.push_back(name.filter);
}

void filter_table::bring_in(filter_name&& name,
                            const std::optional<filter_row>& row) {
  const auto key = row_key(name);
  if (rows_.is_here(key))
    return;
  std::optional<filter_state> state;
  if (row) {
    state.emplace();
    state->name = std::move(name);
    state->row = *row;
    state->pages_up_to = context_.written_sequence;
  }
  rows_.supply(key, std::move(state));
  if (auto* made = rows_.find(key))
    remember(*made);
}

void filter_table::supply(row_finds& found) {
  for (auto& [filter, row] : found.filters)
    bring_in({{}, std::move(filter)}, row);
}

void filter_table::load(filter_name&& name, const filter_row& x) {
  announce(name);
  if (name.by_shape()
        ? resident_wildcards_ < context_.options.resident_wildcards
        : !name.by_topic())
    bring_in(std::move(name), x);
}

void filter_table::take_changes(std::uint64_t index, row_writer& to) {
  rows_.take_changes(index, [&](const std::string& key, const auto& row) {
    const auto end = key.find('\0');
    to.filter(end == std::string::npos
                ? filter_name{{}, key}
                : filter_name{key.substr(0, end), key.substr(end + 1)},
              row ? &row->row : nullptr);
  });
}

void filter_table::evict(std::uint64_t stored) {
  rows_.evict(
    stored,
    [&](const std::string&, const filter_state& x) {
      if (!x.sequences.empty())
        return true;
      return x.name.by_shape()
               ? resident_wildcards_ <= context_.options.resident_wildcards
               : !x.name.by_topic();
    },
    [&](const std::string&, const filter_state& x) { forget(x); });
}

} // namespace troupe::shard
