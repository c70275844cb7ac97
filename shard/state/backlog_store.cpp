#include "shard/state/backlog_store.hpp"

#include "base/features/background.hpp"
#include "shard/groups/group_dispatch.hpp"

#include <algorithm>
#include <limits>
#include <map>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

/// What ends a page.
constexpr std::size_t page_messages = 256;
constexpr std::size_t page_bytes = std::size_t{128} << 10;

/// Stored messages have left the processor's cache when they are written, and
/// again when they are dropped. Each is asked for so many before its turn.
constexpr std::uint64_t prefetch_distance = 8;

[[gnu::always_inline]] inline void prefetch(const auto* stored) noexcept {
  if (stored == nullptr)
    return;
  const auto* at = reinterpret_cast<const char*>(stored->value.message.get());
  for (const auto line : {0, 64, 128, 192})
    __builtin_prefetch(at + line);
}

} // namespace

// ---- in memory -------------------------------------------------------------

void backlog_store::store(filter_state& to, std::uint64_t sequence,
                          const message_ptr& message) {
  if (messages_.empty() || messages_.back().sequence != sequence) {
    messages_.add(sequence, {message, {}});
    stored_bytes_ += message->memory();
    ++unwritten_;
  }
  messages_.back().value.filters.push_back(to.row.id);
  to.sequences.push_back(sequence);
}

void backlog_store::forget_message(stored_messages::entry& x) {
  stored_bytes_ -= x.value.message->memory();
  unwritten_ -= x.sequence > context_.written_sequence ? 1 : 0;
  messages_.erase(x);
}

void backlog_store::drop_reference(std::uint32_t filter,
                                   std::uint64_t sequence) {
  auto* found = messages_.find(sequence);
  if (found == nullptr)
    return;
  auto& listed = found->value.filters;
  listed.erase(std::remove(listed.begin(), listed.end(), filter), listed.end());
  if (listed.empty())
    forget_message(*found);
}

void backlog_store::drop(filter_state& row, std::uint64_t sequence) {
  if (const auto at =
        std::lower_bound(row.sequences.begin(), row.sequences.end(), sequence);
      at != row.sequences.end() && *at == sequence) {
    row.sequences.erase(at);
    drop_reference(row.row.id, sequence);
  } else if (row.shared() && sequence <= floor_) {
    row.group->evicted.remove(1);
  }
}

void backlog_store::drop_expired(const clean_finds& found) {
  for (const auto& entry : found.expired) {
    auto* row = filters_.with_id(entry.first);
    if (row == nullptr)
      continue;
    auto& all = row->sequences;
    const auto gone =
      std::remove_if(all.begin(), all.end(), [&](std::uint64_t sequence) {
        if (!std::ranges::binary_search(entry.second, sequence))
          return false;
        drop_reference(entry.first, sequence);
        return true;
      });
    all.erase(gone, all.end());
  }
}

void backlog_store::trim(filter_state& row) {
  if (row.counted != row.row.holders || row.cursors.empty())
    return;
  const auto watermark = row.cursors.begin()->first;
  while (!row.sequences.empty() && row.sequences.front() <= watermark) {
    drop_reference(row.row.id, row.sequences.front());
    row.sequences.pop_front();
  }
  cleaner_.clean(row, watermark);
}

void backlog_store::give_up(filter_state& row, std::uint64_t up_to,
                            std::uint64_t owed) {
  auto& all = row.sequences;
  const auto gone =
    std::remove_if(all.begin(), all.end(), [&](std::uint64_t sequence) {
      if (sequence > up_to
          || (row.shared() && row.group->open.contains(sequence)))
        return false;
      drop_reference(row.row.id, sequence);
      return true;
    });
  if (row.shared()) {
    const auto& open = row.group->open;
    const auto not_evicted = static_cast<std::uint64_t>(
      all.end() - gone + std::distance(open.begin(), open.upper_bound(up_to)));
    row.group->evicted.remove(owed - std::min(owed, not_evicted));
  }
  all.erase(gone, all.end());
  const bool has_open = row.shared() && !row.group->open.empty();
  cleaner_.clean(row, has_open ? *row.group->open.begin() - 1 : up_to);
}

void backlog_store::report_owed(const filter_state& row, owed_messages&& owed) {
  if (!context_.effects.leads_shard())
    return;
  const auto is_resident = [this](const owed_messages::other_hold& other) {
    return filters_.with_id(other.filter) != nullptr;
  };
  const auto is_lost = [&](std::uint64_t sequence) {
    const auto* stored = messages_.find(sequence);
    return stored != nullptr && owed.includes(sequence)
           && !owed.is_held_otherwise(sequence, {stored->value.filters.data(),
                                                 stored->value.filters.size()});
  };
  // Thousands of sessions of one filter may end together, so most of them must
  // not visit each message.
  const bool has_exceptions =
    row.shared()
    || std::any_of(owed.others.begin(), owed.others.end(), is_resident);
  const auto end = row.sequences.end();
  const auto first = std::upper_bound(row.sequences.begin(), end, owed.start());
  owed.found.count += static_cast<std::size_t>(
    has_exceptions ? std::count_if(first, end, is_lost) : end - first);
  owed.filter = row.row.id;
  owed.disk_up_to = floor_;
  if (context_.options.has_disk && owed.start() < floor_)
    cleaner_.count_later(std::move(owed));
  else if (owed.found.count != 0)
    context_.effects.discarded(owed.found);
}

void backlog_store::remove_filter(filter_state& row) {
  for (const auto sequence : row.sequences)
    drop_reference(row.row.id, sequence);
  cleaner_.clean(row, std::numeric_limits<std::uint64_t>::max());
  filters_.erase(row);
}

void backlog_store::make_room() {
  while (!context_.options.has_disk && context_.options.stored_bytes_max != 0
         && stored_bytes_ > context_.options.stored_bytes_max
         && !messages_.empty()) {
    // The oldest gives way for everybody who still had to get it.
    auto& oldest = messages_.front();
    const auto sequence = oldest.sequence;
    std::size_t owed = 0;
    for (const auto id : oldest.value.filters) {
      auto& row = filters_.at(id);
      const auto at =
        std::lower_bound(row.sequences.begin(), row.sequences.end(), sequence);
      if (at != row.sequences.end() && *at == sequence)
        row.sequences.erase(at);
      if (row.shared()) { // a live member that has it delivers it yet
        const bool is_leased = row.group->leased.contains(sequence);
        if (row.group->queued)
          row.group->queued->queue.release(sequence);
        row.group->leased.erase(sequence);
        if (!is_leased) {
          ++owed;
          context_.effects.discarded(
            {{}, row.name, drop_reason::queue_full, 1, 1});
        }
        row.group->finish(sequence);
        continue;
      }
      overflow_[id].too_many.push_back(sequence);
      for (const auto& [cursor, holders] : row.cursors)
        owed += cursor < sequence ? holders : 0;
    }
    context_.effects.dropped(drop_reason::queue_full, owed);
    forget_message(oldest);
  }
}

// ---- to the disk -----------------------------------------------------------

void backlog_store::take_changes(std::uint64_t index, row_writer& to) {
  if (context_.options.has_disk)
    write_pages(to);
  taken_.emplace_back(index, context_.applied.sequence);
}

void backlog_store::write_pages(row_writer& to) {
  struct open_page {
    page_row page;
    std::size_t bytes = 0;
  };
  std::map<std::uint32_t, open_page> pages;
  const auto write = [&](std::uint32_t id, open_page& x) {
    const auto last = x.page.entries.back().sequence;
    if (context_.has(base::features::keyed_sweeps))
      x.page.filter = filters_.at(id).name;
    to.page(id, last, &x.page);
    filters_.at(id).pages_up_to = last;
    context_.applied.backlog += x.page.entries.size();
    context_.applied.backlog_bytes += bytes_of(x.page);
    x.page.entries.clear();
    x.bytes = 0;
  };
  messages_.for_each_behind(context_.written_sequence, [&](const auto& at) {
    const auto sequence = at.sequence;
    prefetch(messages_.find(sequence + prefetch_distance));
    const stored_message& x = at.value;
    const bool once = x.filters.size() == 1;
    if (!once) {
      const message_row row{x.message, {x.filters.begin(), x.filters.end()}};
      to.message(sequence, &row);
      ++context_.applied.shared;
    }
    for (const auto id : x.filters) {
      auto& open = pages[id];
      open.page.entries.push_back({sequence, once ? x.message : message_ptr{}});
      open.bytes += once ? x.message->payload().size() : 0;
      if (open.page.entries.size() == page_messages || open.bytes >= page_bytes)
        write(id, open);
    }
  });
  for (auto& [id, open] : pages)
    if (!open.page.entries.empty())
      write(id, open);
  unwritten_ = 0;
}

void backlog_store::evict(std::uint64_t stored) {
  std::uint64_t on_disk = 0;
  while (!taken_.empty() && taken_.front().first <= stored) {
    on_disk = taken_.front().second;
    taken_.pop_front();
  }
  on_disk = std::max(on_disk, evictable_);
  evictable_ = on_disk;
  while (stored_bytes_ > context_.options.tail_bytes && !messages_.empty()
         && messages_.front().sequence <= on_disk) {
    auto& oldest = messages_.front();
    floor_ = oldest.sequence;
    prefetch(messages_.find(floor_ + prefetch_distance));
    for (const auto id : oldest.value.filters) {
      auto& row = filters_.at(id);
      for (auto& listed = row.sequences;
           !listed.empty() && listed.front() <= floor_; listed.pop_front())
        if (row.group != nullptr)
          ++row.group->evicted.messages;
    }
    forget_message(oldest);
  }
}

} // namespace troupe::shard
