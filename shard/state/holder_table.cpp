#include "shard/state/holder_table.hpp"

#include "base/features/background.hpp"
#include "shard/state/paged_filters.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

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

/// False only if no topic matches both filters.
bool may_share_topic(std::string_view a, std::string_view b) {
  while (true) {
    const auto level_a = a.substr(0, a.find('/'));
    const auto level_b = b.substr(0, b.find('/'));
    if (level_a == "#" || level_b == "#")
      return true;
    if (level_a != level_b && level_a != "+" && level_b != "+")
      return false;
    if (level_a.size() == a.size() || level_b.size() == b.size())
      return true;
    a.remove_prefix(level_a.size() + 1);
    b.remove_prefix(level_b.size() + 1);
  }
}

} // namespace

holder_rows::one* find_holder(holder_rows& in, std::uint32_t filter) {
  const auto at = std::lower_bound(
    in.all.begin(), in.all.end(), filter,
    [](const auto& x, std::uint32_t id) { return x.filter < id; });
  return at == in.all.end() || at->filter != filter || at->gone ? nullptr
                                                                : &*at;
}

holder_rows* holder_table::find(const std::string& client_id) {
  // Removed rows wait for the next flush, whose time must not change an answer.
  auto* held = rows_.find(client_id);
  const auto is_gone = [](const auto& one) { return one.gone; };
  if (held == nullptr
      || std::all_of(held->all.begin(), held->all.end(), is_gone))
    return nullptr;
  return held;
}

void holder_table::count_cursor(filter_state& row, holder_rows::one& of,
                                std::uint64_t before, std::uint64_t after) {
  if (row.shared())
    return;
  if (of.counted_in == row.serial) {
    if (const auto at = row.cursors.find(before); --at->second == 0)
      row.cursors.erase(at);
  } else {
    of.counted_in = row.serial;
    ++row.counted;
  }
  ++row.cursors[after];
}

void holder_table::uncount_cursor(const holder_rows& of,
                                  const holder_rows::one& one) {
  auto* row = filters_.with_id(one.filter);
  if (row == nullptr || row->serial != one.counted_in)
    return;
  if (const auto c = row->cursors.find(of.done(one)); --c->second == 0)
    row->cursors.erase(c);
  --row->counted;
}

void holder_table::on(hold_command& x, time_point) {
  const auto& wanted = x.subscription;
  const filter_name name{wanted.share_name, wanted.filter};
  auto* row = filters_.find(name);
  if (!x.holds) {
    if (row != nullptr) {
      report_loss(x, *row);
      remove_holder(x.client_id, *row);
    }
    context_.effects.held(x.who, x.token, context_.applied.sequence);
    return;
  }
  if (row == nullptr)
    row = name.shared() ? &groups_.make(name) : &filters_.make(name);
  auto& held = rows_.change(x.client_id);
  auto* one = find_holder(held, row->row.id);
  if (one == nullptr) {
    const auto at = std::lower_bound(
      held.all.begin(), held.all.end(), row->row.id,
      [](const auto& y, std::uint32_t id) { return y.filter < id; });
    if (at != held.all.end() && at->filter == row->row.id)
      *at = {row->row.id, {}, 0, false, false}; // it went and comes again
    one = at != held.all.end() && at->filter == row->row.id
            ? &*at
            : &*held.all.insert(at, {row->row.id, {}, 0, false, false});
    one->row.start = context_.applied.sequence;
    ++filters_.change(*row).holders;
    if (context_.has(base::features::keyed_sweeps))
      list_holder(row->row, name, x.client_id, true);
    count_cursor(*row, *one, 0, held.done(*one));
  }
  if (x.client_id == declared_holder && row->shared())
    groups_.set_declared(*row, true);
  if (wanted.options.keeps_qos0 && !one->row.options.keeps_qos0)
    ++filters_.change(*row).qos0_holders;
  else if (!wanted.options.keeps_qos0 && one->row.options.keeps_qos0)
    --filters_.change(*row).qos0_holders;
  one->row.options = wanted.options;
  one->row.identifier = wanted.identifier;
  one->dirty = true;
  context_.effects.held(x.who, x.token, context_.applied.sequence);
}

void holder_table::report_loss(const hold_command& x, const filter_state& row) {
  // With more filters, a message that matches two of them counts twice.
  constexpr std::size_t compared_filters_max = 64;
  if (!x.loss.is_counted || row.shared())
    return;
  auto* held = rows_.find(x.client_id);
  const auto* one = held == nullptr ? nullptr : find_holder(*held, row.row.id);
  if (one == nullptr)
    return;
  owed_messages owed{.found = {x.client_id, row.name},
                     .after = std::max(held->done(*one), row.row.floor)};
  if (x.cause == hold_command::removal::unsubscribed)
    owed.found.why = drop_reason::unsubscribed;
  if (const auto& unread = x.loss.unread; !unread.empty()) {
    const auto read =
      std::find_if(unread.begin(), unread.end(), [this](const cursor& at) {
        return at.shard == context_.options.shard;
      });
    if (read == unread.end())
      return;
    owed.after = std::max(owed.after, read->sequence);
  }
  if (held->all.size() <= compared_filters_max)
    for (const auto& other : held->all)
      if (const auto* filter = filters_.with_id(other.filter);
          &other != one && !other.gone
          && (filter == nullptr
              || (!filter->shared()
                  && may_share_topic(filter->name.filter, row.name.filter))))
        owed.others.push_back({other.filter, other.row.start});
  backlog_.report_owed(row, std::move(owed));
}

void holder_table::report_overflow(time_point now) {
  if (overflow_reported_at_
      && now - *overflow_reported_at_ < std::chrono::seconds{1})
    return;
  overflow_reported_at_ = now;
  const auto overflow = backlog_.take_overflow();
  std::vector<discard> losses;
  for_each_resident([&](const std::string& client_id, const holder_rows& held) {
    for (const auto& one : held.all)
      if (const auto lost = overflow.find(one.filter);
          lost != overflow.end() && !one.gone)
        lost->second.add_losses(client_id, filters_.at(one.filter).name,
                                held.done(one), losses);
  });
  for (const auto& loss : losses)
    context_.effects.discarded(loss);
}

void holder_table::remove_holder(const std::string& client_id,
                                 filter_state& row) {
  auto* held = rows_.find(client_id);
  auto* one = held == nullptr ? nullptr : find_holder(*held, row.row.id);
  if (one == nullptr)
    return;
  rows_.change(client_id);
  uncount_cursor(*held, *one);
  one->counted_in = 0;
  if (client_id == declared_holder && row.shared())
    groups_.set_declared(row, false);
  one->gone = one->dirty = true;
  if (one->row.options.keeps_qos0)
    --filters_.change(row).qos0_holders;
  --filters_.change(row).holders;
  list_holder(row.row, row.name, client_id, false);
  const bool is_unused = row.is_unused();
  if (is_unused && row.shared())
    groups_.remove(row, client_id);
  else if (is_unused)
    backlog_.remove_filter(row);
  else if (!row.shared())
    backlog_.trim(row);
  if (!context_.options.has_disk) { // No flush will remove the row.
    std::erase_if(held->all, [](const auto& x) { return x.gone; });
    if (held->all.empty())
      rows_.erase(client_id);
  }
}

void holder_table::on(advance_command& x, time_point) {
  auto* node = rows_.find_node(x.client_id);
  const auto to = std::min(x.sequence, context_.applied.sequence);
  if (node == nullptr || to <= node->second.row->cursor)
    return;
  rows_.changed(*node);
  auto* held = &*node->second.row;
  const auto from = std::exchange(held->cursor, to);
  held->cursor_dirty = true;
  for (auto& one : held->all) {
    auto* row = filters_.with_id(one.filter);
    if (one.gone || row == nullptr || row->shared())
      continue;
    count_cursor(*row, one, std::max(one.row.start, from), held->done(one));
    backlog_.trim(*row);
  }
}

void holder_table::on(give_up_command& x, time_point) {
  auto* row = filters_.find({x.share_name, x.filter});
  const auto up_to = std::min(x.up_to, context_.applied.sequence);
  if (row == nullptr || up_to <= row->row.floor)
    return;
  filters_.change(*row).floor = up_to;
  if (row->shared())
    groups_.give_up(*row, up_to);
  backlog_.give_up(*row, up_to, x.too_old + x.too_many);
  if (x.too_old != 0)
    context_.effects.dropped(drop_reason::expired, x.too_old);
  if (x.too_many != 0)
    context_.effects.dropped(drop_reason::queue_full, x.too_many);
}

// ---- rows ------------------------------------------------------------------

void holder_table::want(const std::string& client_id, row_wants& to) {
  if (!rows_.knows(client_id))
    to.holders.push_back(client_id);
}

void holder_table::supply(row_finds& found) {
  for (auto& [key, row] : found.holders)
    rows_.supply(key, std::move(row));
}

void holder_table::take_changes(std::uint64_t index, row_writer& to) {
  rows_.take_changes(index, [&](const std::string& id, auto& held) {
    if (held)
      write_holders(id, held, to);
  });
}

void holder_table::evict(std::uint64_t stored) {
  rows_.evict(
    stored, [](const auto&, const auto&) { return false; },
    [&](const std::string&, const holder_rows& held) {
      for (const auto& one : held.all)
        uncount_cursor(held, one);
    });
}

} // namespace troupe::shard
