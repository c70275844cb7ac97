#include "actors/clients/session/retained_reader.hpp"

#include "protocol/topic.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::actors {

namespace {

/// A session's scans share this many parts, because it may have tens of
/// thousands of filters. Each scan gets at least one.
constexpr std::size_t parts_max = 256;
/// A live message is compared with this many scans. With more, it waits.
constexpr std::size_t compared_scans_max = 256;

} // namespace

std::uint64_t
retained_reader::scan::cut_in(std::uint16_t number) const noexcept {
  const auto found =
    std::ranges::find(cuts, number, &protocol::shard_position::shard);
  return found == cuts.end() ? no_cut : found->sequence;
}

void retained_reader::scan::set_cut(protocol::shard_position first) {
  std::erase_if(cuts, [&](const auto& x) { return x.shard == first.shard; });
  cuts.push_back(first);
}

retained_reader::part*
retained_reader::scan::part_in(std::uint16_t number) noexcept {
  const auto found = std::ranges::find(parts, number, &part::shard);
  return found == parts.end() ? nullptr : &*found;
}

bool retained_reader::scan::has_to_read(std::uint16_t number) const noexcept {
  return number >= later
         || std::ranges::binary_search(parts, number, {}, &part::shard);
}

retained_reader::scan& retained_reader::add(std::uint32_t token,
                                            std::string_view filter,
                                            packed_options options,
                                            std::uint32_t identifier) {
  if (resumed_)
    if (const auto former = resumed_->tokens.find(filter);
        former != resumed_->tokens.end())
      scans_.erase(former->second);
  auto& added = scans_[token];
  added.token = token;
  added.filter = filter;
  added.options = options;
  added.identifier = identifier;
  return added;
}

void retained_reader::open_parts(shard_counts counts, scan& current) const {
  const auto most = std::max<std::size_t>(parts_max / scans_.size(), 1);
  for (; current.later < counts.size() && current.parts.size() < most;
       ++current.later)
    if (counts[current.later].load() > 0)
      current.parts.push_back({current.later, {}});
  current.has_asked = false;
}

retained_reader::scan* retained_reader::begin(
  std::uint32_t token, shard_counts counts, const protocol::topic_keys& keys,
  std::string_view filter, packed_options options, std::uint32_t identifier) {
  const auto only = shard::only_shard_of(filter, counts.size(), keys);
  if (only && counts[*only].load() <= 0)
    return nullptr;
  auto& added = add(token, filter, options, identifier);
  if (!only) {
    added.later = 0;
    open_parts(counts, added);
  } else {
    added.parts.push_back({*only, {}});
  }
  if (!added.parts.empty())
    return &added;
  scans_.erase(token);
  return nullptr;
}

retained_reader::scan& retained_reader::begin_in(std::uint32_t token,
                                                 std::uint16_t shard,
                                                 std::string_view filter,
                                                 packed_options options,
                                                 std::uint32_t identifier) {
  auto& added = add(token, filter, options, identifier);
  added.parts.push_back({shard, {}});
  return added;
}

void retained_reader::extend(scan& unread, std::uint16_t shard) {
  assert(!unread.has_to_read(shard));
  unread.parts.insert(
    std::ranges::lower_bound(unread.parts, shard, {}, &part::shard),
    {shard, {}});
}

void retained_reader::resume(std::uint32_t token, shard_counts counts,
                             const shard::retained_cursor& from) {
  if ((from.options & 3U) == 0) // It is no read; see `shard::is_passed`.
    return;
  auto& added = add(token, from.filter, from.options, from.identifier);
  added.parts = from.parts;
  added.later = from.later;
  added.parked = added.is_resumed = true;
  if (added.parts.empty())
    open_parts(counts, added);
  if (added.parts.empty())
    scans_.erase(token);
  if (!resumed_)
    resumed_ = std::make_unique<resumption>();
  resumed_->tokens[from.filter] = token;
}

std::vector<shard::retained_cursor> retained_reader::cursors() const {
  std::vector<shard::retained_cursor> all;
  for (const auto& entry : scans_)
    if (entry.second.is_owed())
      all.push_back(static_cast<const shard::retained_cursor&>(entry.second));
  return all;
}

retained_reader::scan* retained_reader::find(std::uint32_t token) noexcept {
  const auto found = scans_.find(token);
  return found == scans_.end() ? nullptr : &found->second;
}

bool retained_reader::finish_page(shard_counts counts, scan& current,
                                  std::uint16_t shard, bool is_last) {
  current.parked = --current.awaited == 0;
  if (!is_last)
    return true;
  const auto is_there = [shard](const auto& x) { return x.shard == shard; };
  std::erase_if(current.parts, is_there);
  std::erase_if(current.cuts, is_there);
  if (current.parts.empty())
    open_parts(counts, current);
  if (!current.parts.empty())
    return true;
  scans_.erase(scans_.find(current.token));
  return false;
}

void retained_reader::cancel(std::string_view filter) {
  std::erase_if(scans_,
                [&](const auto& x) { return x.second.filter == filter; });
}

void retained_reader::spread(shard::retained_cursor& reading,
                             const shard_map& to) {
  const auto only = shard::only_shard_of(reading.filter, to.count, to.keys);
  if (reading.parts.size() != 1 || reading.parts.front().shard != 0
      || (!only && reading.later != 1
          && reading.later != protocol::shard_position::none))
    return; // It follows the new map already.
  const auto after = std::move(reading.parts.front().after);
  reading.parts.clear();
  shard::for_each_shard_of(reading.filter, to.count, to.keys,
                           [&](std::uint16_t number) {
                             reading.parts.push_back({number, after});
                           });
  reading.later = static_cast<std::uint16_t>(to.count);
}

void retained_reader::switch_shards(const shard_map& to) {
  for (auto& entry : scans_) {
    auto& x = entry.second;
    spread(x, to);
    x.skips_page = std::exchange(x.awaited, 0) != 0;
    x.has_asked = false;
    // The new shards continue the sequence of the only one.
    if (const auto cut = x.cut_in(0); cut != no_cut)
      for (const auto& one : x.parts)
        x.set_cut({one.shard, cut});
  }
}

// ---- rows that arrive another way ------------------------------------------

void retained_reader::note_live(protocol::shard_position position) {
  if (scans_.empty())
    return;
  if (noted_.size() <= position.shard)
    noted_.resize(position.shard + 1U);
  const auto noted =
    std::exchange(noted_[position.shard], scans_.rbegin()->first);
  for (auto at = scans_.upper_bound(noted); at != scans_.end(); ++at)
    if (auto& x = at->second; !x.is_resumed && x.has_to_read(position.shard)
                              && x.cut_in(position.shard) == no_cut)
      x.set_cut(position);
}

void retained_reader::note_stored_for(std::string_view filter,
                                      protocol::shard_position position) {
  assert(resumed_);
  if (const auto token = resumed_->tokens.find(filter);
      token != resumed_->tokens.end())
    if (auto* const reading = find(token->second);
        reading != nullptr && reading->cut_in(position.shard) == no_cut) {
      reading->set_cut(position);
      reading->has_cursors = true;
    }
}

void retained_reader::note_held_copy(const protocol::message_ptr& message) {
  assert(resumed_);
  resumed_->live_copies.emplace(message->topic(), message);
}

bool retained_reader::comes_live(const scan& reading,
                                 const protocol::message& row,
                                 protocol::shard_position position,
                                 bool is_stored, std::uint64_t split) const {
  if (position.sequence >= reading.cut_in(position.shard)) {
    if (position.sequence < split)
      position.shard = 0;
    if ((is_stored && reading.has_cursors)
        || (held_ && held_->has_retained(position)))
      return true;
  }
  if (!reading.is_resumed)
    return false;
  const auto copies = resumed_->live_copies.equal_range(row.topic());
  return std::any_of(copies.first, copies.second, [&](const auto& x) {
    return std::ranges::equal(x.second->payload(), row.payload());
  });
}

// ---- live messages that wait -----------------------------------------------

bool retained_reader::must_wait(shard_counts counts,
                                const protocol::topic_keys& keys,
                                const protocol::outbound& x) const {
  return x.group == nullptr
         && (!held().empty() || awaits_scan(counts, keys, x));
}

bool retained_reader::awaits_scan(shard_counts counts,
                                  const protocol::topic_keys& keys,
                                  const protocol::outbound& x) const {
  const auto topic = x.message->topic();
  const auto number = shard::shard_of_topic(topic, counts.size(), keys);
  const auto is_older = [&](const scan& reading) {
    return reading.token <= older_pass_ && !reading.is_resumed
           && held_messages::is_ordered(x)
           && (!x.position || x.position.sequence < reading.cut_in(number));
  };
  auto left = compared_scans_max;
  return std::ranges::any_of(scans_, [&](const auto& entry) {
    const auto& reading = entry.second;
    if (is_older(reading))
      return false;
    return left-- == 0
           || (reading.has_to_read(number)
               && protocol::matches(reading.filter, topic));
  });
}

held_messages& retained_reader::hold(protocol::outbound&& x) {
  if (!held_)
    held_ = std::make_unique<held_messages>();
  held_->push(std::move(x));
  return *held_;
}

bool retained_reader::hold_restored(shard_counts counts,
                                    const protocol::topic_keys& keys,
                                    protocol::outbound& x) {
  if (!resumed_)
    return false;
  if (!x.retain && x.message->retain())
    note_held_copy(x.message);
  // No scan finds an older message than one that goes out with RETAIN.
  if ((x.retain && held().empty()) || !must_wait(counts, keys, x))
    return false;
  hold(std::move(x));
  return true;
}

bool retained_reader::let_older_pass(shard_counts counts,
                                     const protocol::topic_keys& keys) {
  assert(!scans_.empty() && !held().empty());
  older_pass_ = scans_.rbegin()->first;
  const auto waits = [&](const protocol::outbound& x) {
    return awaits_scan(counts, keys, x);
  };
  held_->advance_ordered(waits);
  return !waits(held().front());
}

void retained_reader::free_unused() noexcept {
  if (held().empty())
    held_.reset();
  if (!is_idle())
    return;
  resumed_.reset();
  noted_ = decltype(noted_){};
}

} // namespace troupe::actors
