#include "shard/state/filter_table.hpp"

#include <utility>

namespace troupe::shard {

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

const std::vector<filter_state*>& filter_table::match(std::string_view topic) {
  matched_.clear();
  if (auto* exact = rows_.find(topic))
    matched_.push_back(exact);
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
  matched_ids_.clear();
  definitions_.match(topic, matched_ids_);
  return !matched_ids_.empty();
}

// ---- changes ---------------------------------------------------------------

/// Whatever is not a part of the row, of one that has come into memory.
void filter_table::remember(filter_state& x) {
  x.serial = ++last_serial_;
  by_id_[x.row.id] = &x;
  if (!x.name.by_topic())
    definitions_.add(x.name.filter, x.row.id);
  if (x.shared())
    x.group = std::make_unique<group_state>();
}

filter_state& filter_table::make(const filter_name& name) {
  auto& made = rows_.change(row_key(name));
  made.name = name;
  made.row.id = context_.applied.next_filter++;
  remember(made);
  if (name.by_topic() && context_.options.exact_filters != nullptr)
    context_.options.exact_filters->add(name.filter);
  context_.effects.filter_held(name.share_name, name.filter, true);
  return made;
}

filter_row& filter_table::change(const filter_state& x) {
  return rows_.change(row_key(x.name)).row;
}

void filter_table::erase(filter_state& row) {
  const auto id = row.row.id;
  if (!row.name.by_topic())
    definitions_.remove(row.name.filter, id);
  by_id_.erase(id);
  const auto name = std::move(row.name);
  rows_.erase(row_key(name));
  context_.effects.filter_held(name.share_name, name.filter, false);
}

// ---- rows ------------------------------------------------------------------

void filter_table::want_matching(std::string_view topic, row_wants& to) {
  if (!rows_.knows(topic) && may_be_held(topic))
    to.filters.emplace_back(topic);
}

void filter_table::want(const filter_name& name, row_wants& to) {
  if (name.by_topic())
    want_matching(name.filter, to);
}

void filter_table::supply(row_finds& found) {
  for (auto& [topic, row] : found.filters) {
    std::optional<filter_state> state;
    if (row) {
      state.emplace();
      state->name.filter = topic;
      state->row = *row;
      state->pages_up_to = context_.written_sequence;
    }
    if (rows_.is_here(topic))
      continue;
    rows_.supply(topic, std::move(state));
    if (auto* made = rows_.find(topic))
      remember(*made);
  }
}

void filter_table::load(filter_name&& name, const filter_row& x) {
  if (name.by_topic()) {
    if (context_.options.exact_filters != nullptr)
      context_.options.exact_filters->add(name.filter);
    context_.effects.filter_held({}, name.filter, true);
    return;
  }
  filter_state state;
  state.row = x;
  state.pages_up_to = context_.written_sequence;
  state.name = std::move(name);
  const auto key = row_key(state.name);
  rows_.supply(key, std::move(state));
  auto& made = *rows_.find(key);
  remember(made);
  context_.effects.filter_held(made.name.share_name, made.name.filter, true);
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
    [](const std::string&, const filter_state& x) {
      return !x.name.by_topic() || !x.sequences.empty();
    },
    [&](const std::string&, const filter_state& x) { by_id_.erase(x.row.id); });
}

} // namespace troupe::shard
