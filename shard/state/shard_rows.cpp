// The state of a shard as rows: what changed, and what is always in memory.

#include "shard/state/shard_state_machine.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::shard {

namespace {

template <class Map, class Key>
auto* row_or_null(const Map& rows, const Key& key) {
  const auto at = rows.find(key);
  return at == rows.end() ? nullptr : &at->second;
}

/// The two parts of a key that are separated by U+0000.
std::pair<std::string, std::string> parts_of(const std::string& key) {
  const auto end = key.find('\0');
  return {key.substr(0, end), key.substr(end + 1)};
}

void write_holders(const std::string& client_id,
                   std::optional<holder_rows>& held, row_writer& to) {
  for (auto& one : held->all)
    if (std::exchange(one.dirty, false))
      to.holder(client_id, one.filter, one.gone ? nullptr : &one.row);
  std::erase_if(held->all, [](const auto& one) { return one.gone; });
  if (held->all.empty()) {
    to.holder_cursor(client_id, nullptr);
    held.reset();
  } else if (std::exchange(held->cursor_dirty, false)) {
    to.holder_cursor(client_id, &held->cursor);
  }
}

} // namespace

// ---- what changed ----------------------------------------------------------

std::size_t shard_state_machine::change_count() const noexcept {
  return records_.change_count() + sessions_.change_count()
         + owners_.change_count() + filters_.change_count()
         + holders_.change_count() + retained_.change_count()
         + timers_.change_count() + changed_groups_.size()
         + changed_outbox_.size() + changed_inbound_.size()
         + cleaned_.pages.size() + cleaned_.messages.size();
}

void shard_state_machine::take_changes(std::uint64_t index, row_writer& to) {
  records_.take_changes(
    [&](const std::string& key, const auto* x) { to.record(key, x); });
  sessions_.take_changes(index, [&](const std::string& id, auto& row) {
    to.session(id, row ? &*row : nullptr);
  });
  owners_.take_changes(index, to);
  filters_.take_changes(index, [&](const std::string& key, const auto& row) {
    filter_name name{{}, key};
    if (key.find('\0') != std::string::npos)
      std::tie(name.share_name, name.filter) = parts_of(key);
    to.filter(name, row ? &row->row : nullptr);
  });
  holders_.take_changes(index, [&](const std::string& id, auto& held) {
    if (held)
      write_holders(id, held, to);
  });
  retained_.take_changes(index, [&](const std::string& key, const auto& row) {
    to.retained(key, row ? &*row : nullptr);
  });
  exclusive_.take_changes(index, [&](const std::string& key, const auto& row) {
    const auto [client_id, filter] = parts_of(key);
    to.exclusive(client_id, filter, row.has_value());
  });
  timers_.take_changes(
    index, [&](const timer_key& key, const message_ptr* message) {
      to.timer(key, message != nullptr, message ? *message : message_ptr{});
    });
  for (const auto id : std::exchange(removed_groups_, {}))
    to.group(id, nullptr);
  for (const auto id : std::exchange(changed_groups_, {})) {
    const auto& group = *by_id_.at(id)->group;
    const group_row row{group.up_to,
                        {group.open.begin(), group.open.end()},
                        {group.done.begin(), group.done.end()},
                        group.declared,
                        row_of(group),
                        group.failures};
    to.group(id, &row);
  }
  if (options_.has_disk)
    write_pages(to);
  for (const auto& x : cleaned_.pages)
    to.page(x.filter, x.last, nullptr);
  for (const auto sequence : cleaned_.messages)
    to.message(sequence, nullptr);
  if (cleaning_ == cleaning::answered && cleaned_with_ == 0)
    cleaned_with_ = index;
  cleaned_ = {};
  for (const auto& key : std::exchange(changed_outbox_, {}))
    to.outbox(key.first, key.second, row_or_null(outbox_, key));
  for (const auto& [key, x] : outbox_)
    if (key.second > sequence_of(written_.forwarded, key.first))
      to.outbox(key.first, key.second, &x);
  for (const auto& key : std::exchange(changed_inbound_, {}))
    to.inbound(key.first, key.second, row_or_null(inbound_, key));
  applied_.index = index;
  to.applied(applied_);
  written_ = applied_;
  taken_.emplace_back(index, applied_.sequence);
}

void shard_state_machine::stored(std::uint64_t index, time_point now) {
  stored_ = index;
  timers_.stored(stored_);
  // What changed since `want_sessions` stays over one call: the disk may have
  // been read before.
  if (reading_sessions_ == 0 || !std::exchange(evicted_since_, true))
    sessions_.evict( // `for_each_claimed` reads no disk
      stored_,
      [](const auto&, const auto& row) { return row.claim != nullptr; },
      [](const auto&...) {});
  places_.forget();
  owners_.evict(stored_);
  retained_.evict(stored_);
  exclusive_.evict( // only what is gone
    stored_, [](const auto&...) { return true; }, [](const auto&...) {});
  retained_pages_.clear(); // of an entry that was lost
  holders_.evict(
    stored_, [](const auto&, const auto&) { return false; },
    [&](const std::string&, const holder_rows& held) {
      for (const auto& one : held.all)
        uncount_cursor(held, one);
    });
  evict_tail();
  filters_.evict(
    stored_,
    [](const std::string&, const filter_state& x) {
      return !x.name.by_topic() || !x.sequences.empty();
    },
    [&](const std::string&, const filter_state& x) { by_id_.erase(x.row.id); });
  if (cleaning_ == cleaning::answered && cleaned_with_ != 0
      && cleaned_with_ <= stored_)
    cleaning_ = cleaning::idle;
  ask_to_clean(now);
}

// ---- what is always in memory ----------------------------------------------

void shard_state_machine::load(const applied_row& x) {
  written_ = applied_ = x;
  floor_ = evictable_ = x.sequence;
  stored_ = x.index;
  if (x.retained != 0)
    effects_.retained_changed(static_cast<int>(x.retained));
}

void shard_state_machine::load_record(std::string&& key, shared_record&& x) {
  records_.load(std::move(key), std::move(x));
}

void shard_state_machine::load_filter(filter_name&& name, const filter_row& x) {
  if (name.by_topic()) {
    if (options_.exact_filters != nullptr)
      options_.exact_filters->add(name.filter);
    effects_.filter_held({}, name.filter, true);
    return;
  }
  filter_state state;
  state.row = x;
  state.pages_up_to = written_.sequence;
  state.name = std::move(name);
  const auto key = row_key(state.name);
  filters_.supply(key, std::move(state));
  auto& made = *filters_.find(key);
  remember(made);
  effects_.filter_held(made.name.share_name, made.name.filter, true);
}

void shard_state_machine::load_group(std::uint32_t filter, group_row&& x) {
  auto& group = *by_id_.at(filter)->group;
  group.declared = x.declared;
  group.failures = std::move(x.failures);
  group.up_to = x.up_to;
  group.open.insert(x.open.begin(), x.open.end());
  group.done.insert(x.done.begin(), x.done.end());
  group.handed = x.open.empty() ? x.up_to : x.open.front() - 1;
  if (!x.nodes)
    return;
  group.nodes = std::make_unique<group_nodes>();
  auto& nodes = *group.nodes;
  nodes.members = std::move(x.nodes->members);
  nodes.last = x.nodes->last;
  nodes.revision = x.nodes->revision;
  nodes.turn = x.nodes->turn;
  nodes.choice = x.nodes->choice;
  group.handed = x.nodes->handed;
  for (const auto& lease : x.nodes->leases)
    group.leased.emplace(lease.sequence, lease.life);
  if (!group.leased.empty())
    bereft_groups_.insert(filter); // perhaps
  if (group.handed < nodes.last && !nodes.members.empty())
    waiting_groups_.insert(filter);
}

std::optional<group_nodes_row>
shard_state_machine::row_of(const group_state& x) {
  if (x.nodes == nullptr)
    return std::nullopt;
  group_nodes_row row{x.nodes->members,  {},
                      x.handed,          x.nodes->last,
                      x.nodes->revision, x.nodes->turn,
                      x.nodes->choice};
  for (const auto& [sequence, life] : x.leased)
    row.leases.push_back({sequence, life});
  std::sort(
    row.leases.begin(), row.leases.end(),
    [](const auto& a, const auto& b) { return a.sequence < b.sequence; });
  return row;
}

void shard_state_machine::load_exclusive(const std::string& client_id,
                                         const std::string& filter) {
  exclusive_.supply(client_id + '\0' + filter, std::monostate{});
  if (!options_.in_cluster)
    effects_.exclusive_held(client_id, filter, true);
}

void shard_state_machine::load_outbox(std::uint16_t to, forward_command&& x) {
  const auto sequence = x.sequence;
  outbox_.insert_or_assign({to, sequence}, std::move(x));
}

void shard_state_machine::load_inbound(const std::string& client_id,
                                       std::uint16_t identifier,
                                       std::uint64_t incarnation) {
  inbound_.insert_or_assign({client_id, identifier}, incarnation);
}

} // namespace troupe::shard
